package servertest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"ticketing/internal/api"
	"ticketing/server"
)

// fakeMember leads while leader has its number.
type fakeMember struct {
	number int64
	leader *atomic.Int64
}

func (m fakeMember) Status(context.Context) (api.Status, error) {
	if m.leader.Load() == m.number {
		return api.Status{Ready: true, Role: "leader"}, nil
	}
	return api.Status{Ready: true, Role: "follower"}, nil
}

func (fakeMember) Stop() error { return nil }

// The members are fakes, because a real leader cannot be made to lose its office at an exact request.
func TestForceReleaseOutlastsALeaderChange(t *testing.T) {
	for name, c := range map[string]struct {
		path        string // at which the first leader fails
		code        int
		takesEffect bool
	}{
		"before the list":    {"/locks", http.StatusServiceUnavailable, false},
		"before the release": {"/locks/release", http.StatusMisdirectedRequest, false},
		"a lost release":     {"/locks/release", http.StatusServiceUnavailable, false},
		"a lost answer":      {"/locks/release", http.StatusServiceUnavailable, true},
	} {
		t.Run(name, func(t *testing.T) {
			var leader atomic.Int64
			var token atomic.Uint64 // of the holder; each release hands the key to a waiter
			token.Store(1)
			s := new(Servers)
			for number := range int64(2) {
				web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					switch {
					case number == 0 && r.URL.Path == c.path:
						if c.takesEffect {
							token.Add(1)
						}
						leader.Store(1)
						w.WriteHeader(c.code)
					case r.URL.Path == "/locks":
						_ = json.NewEncoder(w).Encode([]api.Lock{{Token: token.Load()}})
					case r.FormValue("token") == fmt.Sprint(token.Load()):
						token.Add(1)
					default:
						w.WriteHeader(http.StatusConflict)
					}
				}))
				t.Cleanup(web.Close)
				at := server.Addresses{HTTP: web.Listener.Addr().String()}
				s.running = append(s.running, &runningServer{fakeMember{number, &leader}, at})
			}
			s.ForceRelease(t, "k")
			if released := token.Load() - 1; released != 1 {
				t.Errorf("%d holders were released, want 1", released)
			}
		})
	}
}
