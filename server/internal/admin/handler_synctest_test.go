package admin

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
)

// stuckReader is a client that does not read its response.
type stuckReader struct {
	http.ResponseWriter
	reads chan struct{} // closed when it does
}

func (s *stuckReader) Write(b []byte) (int, error) {
	<-s.reads
	return len(b), nil
}

// A client that does not read its list, such as a pager, blocks no other.
func TestAnUnreadListBlocksNoOtherRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := Handler(Config{Source: (&fakeSource{}).source()})
		stuck := &stuckReader{httptest.NewRecorder(), make(chan struct{})}
		var pager sync.WaitGroup
		pager.Go(func() { h.ServeHTTP(stuck, request("GET", "/locks")) })
		synctest.Wait()
		if code, body := get(t, h, "/locks"); code != http.StatusOK {
			t.Errorf("%d, %s", code, body)
		}
		close(stuck.reads)
		pager.Wait()
	})
}
