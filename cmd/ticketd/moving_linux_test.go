package main

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"ticketing/consensus"
	"ticketing/internal/credentials"
	"ticketing/server"
	"ticketing/test/need"
	"ticketing/test/require"
)

// The third-party clients dial a member again and again until it is up, and wait for its greeting without a timeout.
func TestTryingNewAddressesLeavesNoClientWaiting(t *testing.T) {
	need.Slow(t)
	_, client := freeAddress(t)
	_, peer := freeAddress(t)
	cfg := memberTwo(t)
	cfg.Credentials.Clients = new(credentials.Clients)
	cfg.Own = consensus.Addresses{Client: client, Peer: peer}
	tried := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < 500 && err == nil; i++ {
			err = (&serveFlags{Insecure: true}).checkMove(t.Context(), cfg, server.Addresses{})
		}
		tried <- err
	}()
	for len(tried) == 0 {
		nc, err := (&net.Dialer{KeepAlive: -1}).Dial("tcp", client)
		if err != nil {
			continue
		}
		require.NoError(t, nc.SetReadDeadline(time.Now().Add(20*time.Second)))
		_, err = nc.Read(make([]byte, 1))
		nc.Close()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal("a client is still connected to a port that was only tried")
		}
	}
	require.NoError(t, <-tried)
}
