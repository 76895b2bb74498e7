package workload

import (
	"strings"
	"testing"

	"ticketing/jepsen/record"
	"ticketing/proto"
	"ticketing/test/kit/need"
	"ticketing/test/kit/rawclient"
	"ticketing/test/kit/require"
	"ticketing/test/model/history"
)

func TestAnAnswerOfADeposedLeaderIsRecorded(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	f := newFake(t, 1)
	c := begin(t, f, 1, "contend")
	works(t, c, 20)
	f.look(func() bool { f.late = true; return true })()
	require.Eventually(t, "the answer is received", func() bool { return len(c.soFar().UnexpectedReplies) > 0 })
	works(t, c, 50)
	r := finish(t, c)
	// In wire 3 a rejection ends only the request, not the connection.
	if len(r.UnexpectedReplies) != 1 || !strings.Contains(r.UnexpectedReplies[0], "after no leader") && !strings.Contains(r.UnexpectedReplies[0], "matches no request") {
		t.Errorf("unexpected replies: %q, want one", r.UnexpectedReplies)
	}
}

func TestRepliesAllowedOnAnAbandonedConnection(t *testing.T) {
	key := []byte("k")
	moved := proto.AppendMoved(nil, "192.0.2.1:5225")
	noLeader := proto.AppendError(nil, proto.NoLeader)
	news := append(proto.AppendKeepAlive(nil), proto.AppendLeader(nil, "192.0.2.1:5225")...)
	released := proto.AppendReleased(nil, 7, key)
	release := releasing("k", 7)
	join := func(frames ...[]byte) (all []byte) {
		for _, f := range frames {
			all = append(all, f...)
		}
		return all
	}
	for name, c := range map[string]struct {
		owed     *history.Op
		received []byte
		stray    string
	}{
		"news":                    {nil, news, ""},
		"a second refusal":        {nil, join(noLeader, moved), ""},
		"the answer that is owed": {&release, join(news, released, news), ""},
		"that it is not held":     {&release, proto.AppendNotHeld(nil, 7, key), ""},
		"it is owed no more":      {&release, join(released, released), "R token 7"},
		"after a refusal":         {&release, join(noLeader, released), "R token 7"},
		"after a redirect":        {&release, join(moved, released), "R token 7"},
		"another's":               {&release, proto.AppendReleased(nil, 8, key), "R token 8"},
		"a grant of another's":    {nil, join(news, proto.AppendAcquired(nil, 9, 1, key)), "A token 9"},
		"a time-out of another's": {nil, proto.AppendTimedOut(nil, 1, key), "T token 0"},
		"a malformed frame":       {nil, []byte("?"), "malformed"},
	} {
		pool := &ClientPool{cluster: &fake{}}
		n := &conn{client: &client{pool: pool, version: rawclient.V2}, cause: errRejected}
		if c.owed != nil {
			n.owed = &call{op: record.Op{Op: *c.owed}}
		}
		taken, ok := n.parseLateReplies(c.received)
		unexpected := strings.Join(pool.recorder.unexpected, "; ")
		switch {
		case c.stray == "" && (!ok || taken != len(c.received) || unexpected != ""):
			t.Errorf("%s: took %d of %d, %v, unexpected replies %q", name, taken, len(c.received), ok, unexpected)
		case c.stray != "" && (ok || !strings.Contains(unexpected, c.stray)):
			t.Errorf("%s: %v, unexpected replies %q, want %q", name, ok, unexpected, c.stray)
		}
	}
}

func TestWhoIsListenedTo(t *testing.T) {
	ask := func(kinds ...history.Op) (open []*call) {
		for _, o := range kinds {
			cl := &call{done: make(chan struct{})}
			cl.op.Op = o
			open = append(open, cl)
		}
		return open
	}
	acquire := history.Op{Kind: history.Acquire, Key: "k", Owner: 1}
	release := releasing("k", 7)
	for name, c := range map[string]struct {
		cause      error
		open       []*call
		want, owed bool
	}{
		"redirected, nothing open":          {errMoved, nil, true, false},
		"redirected with one":               {errMoved, ask(acquire), true, false},
		"rejected with one":                 {errRejected, ask(acquire), true, false},
		"rejected with two":                 {errRejected, ask(acquire, release), false, false},
		"impatient for a release":           {errTimeout, ask(release), true, true},
		"impatient for an acquire":          {errTimeout, ask(acquire), false, false},
		"impatient for more than one":       {errTimeout, ask(release, release), false, false},
		"killed":                            {errKilled, ask(release), false, false},
		"the pool stops":                    {errStopping, ask(release), false, false},
		"it has said what nobody waits for": {errUnexpected, ask(release), false, false},
	} {
		pool := &ClientPool{}
		n := &conn{client: &client{pool: pool}, open: c.open, ended: make(chan struct{})}
		for _, cl := range c.open {
			cl.place = pool.recorder.asked(cl.op)
		}
		n.end(c.cause)
		if n.listening != c.want || (n.owed != nil) != c.owed {
			t.Errorf("%s: listening %v, owed %v", name, n.listening, n.owed)
		}
	}
}
