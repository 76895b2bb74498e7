package testhttp_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/server/servertest"
	"ticketing/test/require"
	"ticketing/test/testhttp"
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

func TestARequestIsCarriedOutOnceWhereverTheClientStandsStill(t *testing.T) {
	addr := servertest.Start(t).HTTPAddrs()[0]
	for _, step := range []string{"dialed", "reading", "writing"} {
		t.Run(step, func(t *testing.T) {
			t.Parallel()
			_, err := acquireLate(t.Context(), addr, step, func(plain http.RoundTripper) http.RoundTripper { return plain })
			if err == nil {
				t.Fatal("the server has waited for a plain client, so this package is not needed")
			}
			t.Log("a plain client gets:", err)
			// The key would be held if any earlier attempt had been carried out.
			if status, err := acquireLate(t.Context(), addr, step, testhttp.Repeating); status != http.StatusOK {
				t.Errorf("status %d, error %v", status, err)
			}
		})
	}
}

// failing is a transport whose every attempt fails in the same way.
type failing struct {
	err      error
	after    time.Duration
	attempts int
}

func (f *failing) RoundTrip(*http.Request) (*http.Response, error) {
	f.attempts++
	time.Sleep(f.after)
	return nil, f.err
}

// The scheduler decides which error a real server causes, so each one is also tried here.
func TestWhichFailuresAreRepeated(t *testing.T) {
	greeting := errors.New(`malformed HTTP response "this_is_the_http_port"`)
	for name, c := range map[string]struct {
		err      error
		after    time.Duration
		body     io.Reader
		attempts int
	}{
		"the greeting on a spare connection": {greeting, 0, nil, 10},
		"bytes before the request":           {errors.New("readLoopPeekFailLocked: %!w(<nil>)"), time.Second, nil, 10},
		"a reset before the request":         {&net.OpError{Op: "write", Err: syscall.ECONNRESET}, time.Second, nil, 10},
		"a broken pipe":                      {&net.OpError{Op: "write", Err: syscall.EPIPE}, time.Second, nil, 10},
		"a close by the reader":              {&net.OpError{Op: "write", Err: net.ErrClosed}, time.Second, nil, 10},
		"a body that is used up":             {greeting, time.Second, io.MultiReader(strings.NewReader("key=k")), 1},
		"a reset at once":                    {&net.OpError{Op: "write", Err: syscall.ECONNRESET}, 0, nil, 1},
		"a reset after the request":          {&net.OpError{Op: "read", Err: syscall.ECONNRESET}, time.Second, nil, 1},
		"a refusal":                          {&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}, time.Second, nil, 1},
		"a timeout":                          {&net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}, time.Second, nil, 1},
		"another bad response":               {errors.New(`malformed HTTP response "x"`), time.Second, nil, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			base := &failing{err: c.err, after: c.after}
			_, err := testhttp.Repeating(base).RoundTrip(require.Value(http.NewRequest(http.MethodPost, "/acquire", c.body)))
			if !errors.Is(err, c.err) || base.attempts != c.attempts {
				t.Errorf("%s: %d attempts, want %d; error %v", name, base.attempts, c.attempts, err)
			}
		})
	}
}
