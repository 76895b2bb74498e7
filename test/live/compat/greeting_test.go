//go:build compat

package compat

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"ticketing/test/kit/require"
	"ticketing/test/kit/testhttp"
)

// awaitReset waits until either side has ended the connection, and reads nothing from it.
func awaitReset(conn net.Conn) {
	raw := require.Value(conn.(*net.TCPConn).SyscallConn())
	_ = raw.Control(func(fd uintptr) { // fails if the client has closed already
		for {
			if _, err := unix.Poll([]unix.PollFd{{Fd: int32(fd)}}, -1); !errors.Is(err, unix.EINTR) {
				return
			}
		}
	})
}

// acquireLate makes one try for a key. On its first connection it stands still at the given step, until the server has given up.
func acquireLate(ctx context.Context, addr, step string, wrap func(http.RoundTripper) http.RoundTripper) (status int, err error) {
	conns := make(chan net.Conn, 100)
	var once sync.Once
	reach := func(reached string) {
		if reached == step {
			once.Do(func() { awaitReset(<-conns) })
		}
	}
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(_ context.Context, network, addr string) (net.Conn, error) {
		conn, err := net.Dial(network, addr)
		if err == nil {
			conns <- conn
			reach("dialed")
		}
		return conn, err
	}}
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn:      func(httptrace.GotConnInfo) { reach("reading") },
		WroteHeaders: func() { reach("writing") },
	})
	request := require.Value(http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+"/acquire", strings.NewReader("wait=0&lease=1m&key="+step)))
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	response, err := wrap(transport).RoundTrip(request)
	if err != nil {
		return 0, err
	}
	return response.StatusCode, response.Body.Close()
}

// The other tests of this package rely on package testhttp whenever they ask a released server.
func TestAnHTTPRequestThatComesTooLateForAReleaseCanBeRepeated(t *testing.T) {
	t.Parallel()
	addr := release150.serveRules3(t).HTTP
	for _, step := range []string{"dialed", "reading", "writing"} {
		t.Run(step, func(t *testing.T) {
			t.Parallel()
			_, err := acquireLate(t.Context(), addr, step, func(plain http.RoundTripper) http.RoundTripper { return plain })
			if err == nil {
				t.Fatal("the server has waited for a plain client, so package testhttp is not needed")
			}
			t.Log("a plain client gets:", err)
			// The key would be held if any earlier attempt had been carried out.
			if status, err := acquireLate(t.Context(), addr, step, testhttp.Repeating); status != http.StatusOK {
				t.Errorf("status %d, error %v", status, err)
			}
		})
	}
}
