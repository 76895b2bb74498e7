package server

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"ticketing/internal/api"
)

// callAnswer has the fields of the answers to the HTTP lock calls.
type callAnswer struct {
	Token           string
	Done            bool
	AbandonedTokens []string `json:"abandoned_tokens"`
	text            string
}

func (s *testServer) lockCall(want int, path string) (a callAnswer) {
	s.t.Helper()
	code, body := s.post(path)
	if code != want || json.Unmarshal([]byte(body), &a) != nil {
		s.t.Fatalf("%s: %d, %s, want %d", path, code, body, want)
	}
	a.text = body
	return a
}

// startServing returns once the server has applied its first entry, and so takes lock calls.
func startServing(t *testing.T, cfg Config) *testServer {
	s := start(t, cfg)
	must(t)(s.connect().Ask(releaseFrame(1, "free")))
	return s
}

func TestADoneHolderIsListedAndIsNotStuck(t *testing.T) {
	s := startServing(t, inMemory())
	held := "?key=job&token=" + s.lockCall(http.StatusOK, "/acquire?key=job&lease=10m").Token
	s.lockCall(http.StatusOK, "/release"+held+"&after=1h")
	s.lockCall(http.StatusOK, "/release"+held+"&after=1ms")
	s.lockCall(http.StatusConflict, "/renew"+held)
	if refusal := s.lockCall(http.StatusConflict, "/acquire?key=job"); !refusal.Done {
		t.Errorf("the refusal: %s", refusal.text)
	}
	if locks := getJSON[[]api.Lock](s, "/locks"); len(locks) != 1 || !locks[0].Done || locks[0].RemainingS < 3000 {
		t.Errorf("listed as %+v", locks)
	}
	if _, metrics := s.get("/metrics"); !strings.Contains(metrics, "\nticketd_oldest_lock_age_seconds{name=\"\"} 0\n") {
		t.Errorf("it counts for the age of the oldest lock:\n%s", metrics)
	}
	s.lockCall(http.StatusOK, "/release"+held)
	s.lockCall(http.StatusOK, "/acquire?key=job")
}

func TestADoneHolderEndsAsReleased(t *testing.T) {
	s := startServing(t, inMemory())
	token := s.lockCall(http.StatusOK, "/acquire?key=job&lease=1h").Token
	watch, err := s.http.Get("http://" + s.Addresses().HTTP + "/locks/watch?key=job")
	if err != nil {
		t.Fatal(err)
	}
	defer watch.Body.Close()
	events := json.NewDecoder(watch.Body)
	next := func(kind string) (e api.Event) {
		for e.Kind != kind {
			if err := events.Decode(&e); err != nil {
				t.Fatal(err)
			}
		}
		return e
	}
	next(api.EventState)
	s.lockCall(http.StatusOK, "/release?key=job&after=1.1s&token="+token) // long enough for the history
	s.lockCall(http.StatusOK, "/acquire?key=job&wait=50s&lease=1h")
	if e := next(api.EventEnded); e.Reason != "released" || !e.Holder.Done {
		t.Errorf("the watch says %+v", e)
	}
	if ended := getJSON[[]api.EndedLock](s, "/locks/history"); len(ended) != 1 || ended[0].Reason != "released" || ended[0].HeldS < 1.1 {
		t.Errorf("the history says %+v", ended)
	}
	if _, metrics := s.get("/metrics"); !strings.Contains(metrics, "\nticketd_expires_total 0\n") {
		t.Errorf("it counts as expired:\n%s", metrics)
	}
}

func TestAbandonedCallsAreFoundAfterARestartAndNeverShown(t *testing.T) {
	const prefix = "9f3c1e7a5b2d48c6a0e4f8d17b6c3a5"
	cfg := onDisk(t)
	s := startServing(t, cfg)
	acquire := func(want int, key string, id int, abandoned string) callAnswer {
		return s.lockCall(want, fmt.Sprintf("/acquire?lease=1h&limit=3&key=%s&call_id=%s%d&abandoned=%s", key, prefix, id, abandoned))
	}
	lost := acquire(http.StatusOK, "gpu", 1, "")
	acquire(http.StatusOK, "other", 2, "")
	s.lockCall(http.StatusOK, "/acquire?lease=1h&limit=3&key=gpu") // must not inherit the ID before it
	s.mustStop()
	s = startServing(t, cfg)
	abandoned := prefix + "1," + prefix + "2"
	shown := []string{s.logged()}
	for _, want := range []int{http.StatusOK, http.StatusConflict} {
		a := acquire(want, "gpu", 3, abandoned)
		if shown = append(shown, a.text); !slices.Equal(a.AbandonedTokens, []string{lost.Token}) || a.Token == lost.Token {
			t.Errorf("got %s, want only the token %s", a.text, lost.Token)
		}
	}
	if a := acquire(http.StatusConflict, "gpu", 1, ""); a.Token != "" {
		t.Errorf("a call with the same ID has adopted the grant: %s", a.text)
	}
	s.post("/locks/release?key=other")
	for _, path := range []string{"/locks", "/locks/history", "/status"} {
		_, body := s.get(path)
		shown = append(shown, body)
	}
	if text := strings.Join(append(shown, s.logged()), "\n"); strings.Contains(text, prefix) {
		t.Errorf("an ID is shown:\n%s", text)
	}
	s.lockCall(http.StatusOK, "/release?key=gpu&token="+lost.Token)
	if a := acquire(http.StatusOK, "gpu", 4, abandoned); len(a.AbandonedTokens) > 0 {
		t.Errorf("after the release: %s", a.text)
	}
}

func TestRenewNeverShortensALease(t *testing.T) {
	s := startServing(t, inMemory())
	token := s.lockCall(http.StatusOK, "/acquire?key=job&lease=1h").Token
	s.lockCall(http.StatusOK, "/renew?key=job&lease=5m&token="+token)
	if locks := getJSON[[]api.Lock](s, "/locks"); locks[0].RemainingS < 3000 {
		t.Errorf("%+v", locks)
	}
}
