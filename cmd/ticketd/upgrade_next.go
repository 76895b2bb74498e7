//go:build nextrules

package main

import (
	"os"
	"time"
)

func init() {
	if delay, err := time.ParseDuration(os.Getenv("TICKETD_TEST_UPGRADE_DELAY")); err == nil {
		upgradeDelay = delay
	}
}
