package testbed

import (
	"encoding/hex"
	"fmt"
	"sync"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/proto/wire3"
)

// Wire 3 clients reach the same processes in every setup, and need the secret too.
func TestWire3IsSpokenWhereTheNodesAre(t *testing.T) {
	t.Parallel()
	s := begin(t, Options{Netns: Missing("netns") == ""})
	shown, err := hex.DecodeString(s.status(s.leader()).Fingerprint)
	s.must(err)
	fingerprint := wire3.Fingerprint(shown)
	greet := func(n int, secret string) error {
		nc, err := s.DialWire3(t.Context(), n)
		if err != nil {
			t.Error(err)
			return err
		}
		defer nc.Close()
		_ = nc.SetDeadline(time.Now().Add(patience))
		return client.HandshakeWire3(nc, []byte(secret), &fingerprint, func(h *wire3.Hello) error {
			if int(h.Slot) != n-1 {
				return fmt.Errorf("node %d has slot %d", n, h.Slot)
			}
			return nil
		})
	}
	var greeting sync.WaitGroup // a node takes a second to refuse a secret
	for n := 1; n <= s.Size(); n++ {
		greeting.Go(func() {
			if known, unknown := greet(n, Secret), greet(n, ""); known != nil || unknown == nil {
				t.Errorf("node %d: with the secret %v, without %v", n, known, unknown)
			}
		})
	}
	greeting.Wait()
}
