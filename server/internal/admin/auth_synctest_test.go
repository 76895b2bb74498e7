package admin

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// tryToken returns the status of a request with this Authorization header, and how long it
// took.
func tryToken(h http.Handler, token string) (code int, took time.Duration) {
	r := httptest.NewRequest("GET", "/nothing", nil)
	r.Header.Set("Authorization", token)
	w := httptest.NewRecorder()
	began := time.Now()
	h.ServeHTTP(w, r)
	return w.Code, time.Since(began)
}

func guarded(secrets *[][]byte, refused func(*http.Request)) http.Handler {
	g := newAuthMiddleware(&Config{Secrets: func() [][]byte { return *secrets }, Refused: refused})
	return g.wrap(http.NotFoundHandler())
}

// A wrong token is reported and rejected after a delay. A missing one, as in a browser's first
// request, is rejected at once.
func TestAWrongTokenIsDelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reported := 0
		secrets := [][]byte{[]byte("old"), []byte("new")}
		h := guarded(&secrets, func(*http.Request) { reported++ })
		for token, want := range map[string]struct {
			code int
			took time.Duration
		}{
			"Bearer old": {http.StatusNotFound, 0}, "Bearer new": {http.StatusNotFound, 0}, "": {http.StatusUnauthorized, 0},
			"Bearer other": {http.StatusUnauthorized, refusalDelay}, "Bearer ": {http.StatusUnauthorized, refusalDelay},
		} {
			if code, took := tryToken(h, token); code != want.code || took != want.took {
				t.Errorf("%q: %d after %v, want %d after %v", token, code, took, want.code, want.took)
			}
		}
		if reported != 2 {
			t.Errorf("%d were reported", reported)
		}
		secrets = secrets[1:]
		if code, _ := tryToken(h, "Bearer old"); code != http.StatusUnauthorized {
			t.Errorf("a token that was taken away: %d", code)
		}
	})
}

// Mass guessing ties up a bounded number of requests, and does not block a valid token.
func TestDelayedRejectionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		secrets := [][]byte{[]byte("good")}
		h := guarded(&secrets, func(*http.Request) {})
		var crowd sync.WaitGroup
		for range delayedRefusalsMax {
			crowd.Go(func() { tryToken(h, "Bearer bad") })
		}
		synctest.Wait()
		if code, took := tryToken(h, "Bearer bad"); code != http.StatusUnauthorized || took != 0 {
			t.Errorf("one too many: %d after %v", code, took)
		}
		if code, _ := tryToken(h, "Bearer good"); code != http.StatusNotFound {
			t.Errorf("the right token: %d", code)
		}
		crowd.Wait()
	})
}
