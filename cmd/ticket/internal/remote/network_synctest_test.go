package remote

import (
	"context"
	"errors"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/client"
)

// In fakeNetwork 127.0.0.3 accepts, 127.0.0.2 is silent, and names stand for both.
// 127.0.0.4 accepts and resets the connection before connect returns. So does 127.0.0.5, after
// a FIN. All others refuse.
var fakeNetwork = Network{
	Lookup: func(context.Context, string) ([]string, error) { return []string{"127.0.0.2", "127.0.0.3"}, nil },
	Connect: func(ctx context.Context, _, addr string) (net.Conn, error) {
		switch host, _, _ := net.SplitHostPort(addr); host {
		case "127.0.0.2":
			<-ctx.Done()
			return nil, ctx.Err()
		case "127.0.0.3":
			conn, _ := net.Pipe()
			return conn, nil
		case "127.0.0.4":
			return nil, &net.OpError{Op: "dial", Err: syscall.ECONNRESET}
		case "127.0.0.5":
			return nil, &net.OpError{Op: "dial", Err: syscall.EPIPE}
		}
		return nil, syscall.ECONNREFUSED
	},
}

func TestOneTryKnowsWithinASecondIfNoServerIsThere(t *testing.T) {
	for addrs, want := range map[string]error{
		"127.0.0.1:1":                         client.ErrUnavailable,
		"127.0.0.2:1 127.0.0.2:2 127.0.0.2:3": client.ErrUnavailable,
		"127.0.0.1:1 127.0.0.2:1 127.0.0.3:1": nil,
		"127.0.0.1:1 127.0.0.4:1":             nil,
		"127.0.0.1:1 127.0.0.5:1":             nil,
		"locks.test:1":                        nil,
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			if err := fakeNetwork.probe(t.Context(), strings.Fields(addrs)); !errors.Is(err, want) || time.Since(began) >= time.Second {
				t.Errorf("%s: %v after %v", addrs, err, time.Since(began))
			}
		})
	}
}

func TestHTTPTriesAllAddressesOfAName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		if _, err := fakeNetwork.Dial(t.Context(), "tcp", "locks.test:1"); err != nil || time.Since(began) >= time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}
