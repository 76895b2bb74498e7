package admin

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

func TestSpareConnectionOfABrowserIsNotReported(t *testing.T) {
	for name, tc := range map[string]struct {
		host          byte
		before, after string // user agents
		reports       int
	}{
		"page is open":            {1, "Mozilla/5.0", "curl", 0},
		"address is being typed":  {1, "curl", "Mozilla/5.0", 0},
		"no browser":              {1, "curl", "curl", 1},
		"browser on another host": {2, "Mozilla/5.0", "Mozilla/5.0", 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := servePipes(t, Config{})
			s.get(s.dial(tc.host), "/healthz", tc.before)
			greeting, _ := io.ReadAll(s.dial(1))
			s.get(s.dial(tc.host), "/healthz", tc.after)
			time.Sleep(2 * browserGrace)
			if string(greeting) != "elsewhere\n" || len(s.reported) != tc.reports {
				t.Errorf("%s: greeting %q, %d reports", name, greeting, len(s.reported))
			}
		})
	}
}

func TestSlowRequestIsNotTakenForALockClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := servePipes(t, Config{})
		c := s.dial(1)
		for range 2 {
			fmt.Fprint(c, "GET /healthz HTTP/1.1\r\n")
			time.Sleep(2 * silenceTimeout)
			fmt.Fprint(c, "Host: x\r\n\r\n")
			response, err := http.ReadResponse(bufio.NewReader(c), nil)
			time.Sleep(2 * browserGrace)
			if err != nil || response.StatusCode != http.StatusOK || len(s.reported) > 0 {
				t.Fatalf("%+v, %v, %d reports", response, err, len(s.reported))
			}
		}
	})
}
