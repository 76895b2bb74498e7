package dial

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const (
	oldIP = "192.0.2.1"
	newIP = "192.0.2.2"

	// resolverTimeout is how long the system's resolver waits for a name server that is down.
	resolverTimeout = 5 * time.Second
	dialLimit       = 2 * time.Second
)

var (
	errServerFails = &net.DNSError{Name: "b", Err: "server misbehaving", IsTemporary: true}
	errNoSuchHost  = &net.DNSError{Name: "b", Err: "no such host", IsNotFound: true}
)

// reply is how one lookup ends.
type reply struct {
	after time.Duration
	ip    string
	err   error
}

// withReplies runs a test in a bubble, with Names whose lookups get these replies in turn. The last one repeats.
func withReplies(t *testing.T, replies []reply, test func(t *testing.T, n *Names, log *strings.Builder)) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		lookup := func(ctx context.Context, _ string) ([]string, error) {
			mu.Lock()
			r := replies[0]
			if len(replies) > 1 {
				replies = replies[1:]
			}
			mu.Unlock()
			select {
			case <-time.After(r.after):
				return strings.Fields(r.ip), r.err
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		var log strings.Builder
		test(t, NewNamesWith(lookup, slog.New(slog.NewTextHandler(&log, nil))), &log)
		time.Sleep(lookupTimeout) // the bubble must outlast the lookups
	})
}

func answerOf(t *testing.T, n *Names) (Answer, error) {
	return Reach(t.Context(), n, "b:7", dialLimit, func(_ context.Context, a Answer) (Answer, error) { return a, nil })
}

func TestWhatADialGetsAndHowSoon(t *testing.T) {
	known := reply{ip: oldIP}
	for name, c := range map[string]struct {
		replies []reply
		earlier int // dials, a second apart
		takes   time.Duration
		ip      string
		stale   bool
		failure string
	}{
		"a prompt answer is fresh": {
			replies: []reply{known, {after: time.Millisecond, ip: newIP}}, earlier: 1, takes: time.Millisecond, ip: newIP},
		"a slow lookup is not waited for": {
			replies: []reply{known, {after: resolverTimeout, ip: newIP}}, earlier: 1, takes: lookupPatience, ip: oldIP, stale: true},
		"a slow lookup serves a later dial": {
			// Lookups and dials begin on whole seconds. A lookup that ended on one could cut the dial's wait short.
			replies: []reply{{after: resolverTimeout + time.Second/2, ip: oldIP}}, earlier: 2, takes: lookupPatience, ip: oldIP, stale: true},
		"a lost query is repeated": {
			replies: []reply{{after: resolverTimeout, ip: oldIP}, known}, takes: lookupShared, ip: oldIP},
		"a failure keeps the last answer": {
			replies: []reply{known, {err: errServerFails}}, earlier: 3, ip: oldIP, stale: true},
		"a name that is gone loses it": {
			replies: []reply{known, {err: errNoSuchHost}, {err: errServerFails}}, earlier: 2, failure: "lookup b: server misbehaving"},
		"a name comes back": {
			replies: []reply{known, {err: errNoSuchHost}, {ip: newIP}}, earlier: 2, ip: newIP},
		"a late answer does not undo a newer one": {
			replies: []reply{known, {after: 2 * time.Second, ip: oldIP}, {ip: newIP}, {err: errServerFails}}, earlier: 5, ip: newIP, stale: true},
		"silence is blamed on the lookup": {
			replies: []reply{{after: time.Hour}}, takes: dialLimit, failure: "lookup b: no answer from the name server in time"},
	} {
		t.Run(name, func(t *testing.T) {
			withReplies(t, c.replies, func(t *testing.T, n *Names, _ *strings.Builder) {
				for range c.earlier {
					_, _ = answerOf(t, n)
					time.Sleep(time.Second)
				}
				began := time.Now()
				got, err := answerOf(t, n)
				if took := time.Since(began); took != c.takes {
					t.Errorf("it takes %v, want %v", took, c.takes)
				}
				if c.failure != "" {
					if err == nil || err.Error() != c.failure {
						t.Errorf("got %+v and %v, want %q", got, err, c.failure)
					}
				} else if !slices.Equal(got.Endpoints, []string{c.ip + ":7"}) || got.Stale != c.stale {
					t.Errorf("got %+v and %v", got, err)
				}
			})
		})
	}
}

func TestASilentOldAddressIsGivenUpWhenTheNameMoves(t *testing.T) {
	const lookupTakes = 700 * time.Millisecond
	withReplies(t, []reply{{ip: oldIP}, {after: lookupTakes, ip: newIP}}, func(t *testing.T, n *Names, _ *strings.Builder) {
		_, _ = answerOf(t, n)
		began := time.Now()
		reached, err := Reach(t.Context(), n, "b:7", dialLimit, func(ctx context.Context, a Answer) (string, error) {
			if a.Endpoints[0] == newIP+":7" {
				return newIP, nil
			}
			select {
			case <-ctx.Done():
			case <-time.After(dialLimit):
			}
			return "", errors.New("silent")
		})
		if took := time.Since(began); reached != newIP || took > lookupTakes+lookupPatience {
			t.Errorf("reached %q after %v: %v", reached, took, err)
		}
	})
}

func TestAListenerFollowsItsNameAndOutlastsItsLoss(t *testing.T) {
	steps := []struct {
		reply
		want string
	}{
		{reply{err: errNoSuchHost}, "b:7"},
		{reply{ip: "2001:db8::1 " + oldIP}, oldIP + ":7"},
		{reply{err: errServerFails}, oldIP + ":7"},
		{reply{err: errNoSuchHost}, oldIP + ":7"},
		{reply{after: resolverTimeout, ip: "192.0.2.3"}, oldIP + ":7"},
		{reply{ip: newIP}, newIP + ":7"},
	}
	var replies []reply
	for _, step := range steps {
		replies = append(replies, step.reply)
	}
	withReplies(t, replies, func(t *testing.T, n *Names, _ *strings.Builder) {
		for _, step := range steps {
			if got := n.ForListener("b:7"); got != step.want {
				t.Errorf("after %+v it listens at %s, want %s", step.reply, got, step.want)
			}
			time.Sleep(lookupShared)
		}
	})
}

func TestARunOfFailedLookupsIsLoggedOnce(t *testing.T) {
	withReplies(t, []reply{{ip: oldIP}, {err: errServerFails}}, func(t *testing.T, n *Names, log *strings.Builder) {
		for range 5 {
			_, _ = answerOf(t, n)
		}
		if got := strings.Count(log.String(), "lookup b: server misbehaving"); got != 1 {
			t.Errorf("the log is:\n%s", log)
		}
	})
}
