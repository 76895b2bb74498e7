package admin

import (
	"testing"
	"testing/synctest"
	"time"
)

// Ten minutes is the longest that common balancers keep an idle connection.
func TestAnIdleConnectionOutlastsThatOfABalancer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := servePipes(t, Config{})
		c := s.dial()
		s.get(c, "/healthz")
		time.Sleep(10*time.Minute + time.Second)
		s.get(c, "/healthz")
	})
}
