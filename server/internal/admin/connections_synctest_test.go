package admin

import (
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// Browsers and pools connect ahead of time, and a program with a busy event loop sends its request late.
func TestARequestThatComesLateIsAnswered(t *testing.T) {
	for _, silence := range []time.Duration{1500 * time.Millisecond, 12 * time.Second, 59 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			s := servePipes(t, Config{})
			c := s.dial()
			time.Sleep(silence)
			if response := s.get(c, "/healthz"); response.StatusCode != http.StatusOK {
				t.Errorf("after %v of silence: %s", silence, response.Status)
			}
		})
	}
}

// A caller would take any byte for the start of the response to its next request.
func TestAConnectionThatStaysSilentIsClosedWithoutAByte(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := servePipes(t, Config{})
		if received, err := io.ReadAll(s.dial()); len(received) > 0 || err != nil {
			t.Errorf("received %q, %v", received, err)
		}
	})
}
