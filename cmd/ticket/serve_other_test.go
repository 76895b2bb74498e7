//go:build !linux

package main

import (
	"testing"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
)

func serve(t *testing.T) *cluster.Server {
	need.Capability(t, "Linux, where alone the server runs")
	return nil
}
