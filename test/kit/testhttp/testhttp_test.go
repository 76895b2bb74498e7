package testhttp_test

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/test/kit/require"
	"ticketing/test/kit/testhttp"
)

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
