package main

import (
	"context"
	"fmt"
	"net/http/httptrace"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ticketing/internal/credentials/certtest"
)

// httpCaller returns when the node serves lock calls.
func (c *trio) httpCaller(n int) httpCaller {
	h := newHTTPCaller(c.t, "http://"+c.HTTP(n), "")
	c.wait("HTTP calls are served", func() bool { return h.post(c.t.Context(), "/renew key=k&token=1").status == 409 })
	return h
}

func (c *trio) awaitWaiters(count int) {
	c.t.Helper()
	c.wait(fmt.Sprint(count, " wait"), func() bool { return c.status(c.leader()).Waiters == count })
}

func TestFollowersPassOnHTTPCalls(t *testing.T) {
	t.Parallel()
	for name, args := range map[string][]string{"plain": nil, "TLS": memberArgs(t, authority(), authority().PEM, certtest.Options{})} {
		t.Run(name, func(t *testing.T) {
			// The client ports are not where the member list says.
			c := servingTrio(t, append(args, "--release-on-disconnect", "--listen=127.0.0.1:0", "--election-timeout=1s")...)
			const id = "9f3c1e7a5b2d48c6a0e4f8d17b6c3a52"
			first, second := c.followers()
			h, address := c.httpCaller(first), ""
			trace := &httptrace.ClientTrace{GotConn: func(i httptrace.GotConnInfo) { address = i.Conn.LocalAddr().String() }}
			token := h.post(httptrace.WithClientTrace(t.Context(), trace), "/acquire key=k&lease=1h&note=mine&call_id="+id).Token

			// The end of the tunnel removes its waiters, but not its locks.
			h.start("/acquire key=k&wait=1h")
			c.awaitWaiters(1)
			c.must(c.Kill(first))
			c.awaitWaiters(0)
			c.awaitCaughtUp(second)
			got := c.httpCaller(second).want(409, "/acquire key=k&abandoned="+id)
			if got.Note != "mine" || got.Address != address || !slices.Equal(got.AbandonedTokens, []string{token}) {
				t.Errorf("the holder at %s is shown as %+v", address, got)
			}
			c.must(c.Start(first))
			c.whole()

			leader := c.leader()
			h = c.httpCaller(leader%3 + 1)
			waiting := h.start("/acquire key=k&wait=1h")
			c.awaitWaiters(1)
			c.must(c.Kill(leader))
			h.want(200, "/renew key=k&lease=1h&token="+token)
			h.want(200, "/release key=k&after=100ms&token="+token)
			waiting(200)
		})
	}
}

// repeatHTTP tries the nodes in turn after 503 or a broken connection.
func repeatHTTP(nodes []httpCaller, first int, call string) (a httpAnswer, repeated bool) {
	for i, end := first, time.Now().Add(patience); ; i++ {
		a = nodes[i%len(nodes)].post(context.Background(), call)
		if a.status != 0 && a.status != 503 || time.Now().After(end) {
			return a, i > first
		}
		<-time.After(10 * time.Millisecond)
	}
}

func TestRollingRestartFailsNoHTTPCall(t *testing.T) {
	t.Parallel()
	c := servingTrio(t)
	nodes := []httpCaller{c.httpCaller(1), c.httpCaller(2), c.httpCaller(3)}
	var rounds, holders atomic.Int64
	var callers sync.WaitGroup
	defer callers.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for i := range 6 {
		callers.Go(func() {
			for ; ctx.Err() == nil; rounds.Add(1) {
				grant, _ := repeatHTTP(nodes, i, "/acquire key=k&lease=20s&wait=80s")
				alone := holders.Add(1) == 1
				renewal, _ := repeatHTTP(nodes, i, "/renew key=k&lease=20s&token="+grant.Token)
				holders.Add(-1)
				release, repeated := repeatHTTP(nodes, i, "/release key=k&token="+grant.Token)
				released := release.status == 200 || release.status == 409 && repeated
				if !alone || grant.status != 200 || renewal.status != 200 || !released {
					t.Errorf("sole holder: %v, acquire %+v, renew %+v, release %+v", alone, grant, renewal, release)
					return
				}
			}
		})
	}
	progress := func() {
		goal := rounds.Load() + 20
		c.wait("the callers make progress", func() bool { return rounds.Load() >= goal || t.Failed() })
	}
	progress()
	for n := 1; n <= 3; n++ {
		c.must(c.Stop(n))
		progress()
		c.must(c.Start(n))
		c.whole()
		progress()
	}
}
