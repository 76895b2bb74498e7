package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"ticketing/internal/api"
)

// The driver judges a client from outside, by competing for its key. It does so over the
// servers' HTTP API, past the proxy, and shares no code with any client.

const rivalNote = "nightly backup"

var rivalClient = api.HTTPClient{Do: (&http.Transport{DisableKeepAlives: true}).RoundTrip, Secret: rivalSecret}

// rival is the driver's own request for a key.
type rival struct {
	scene *scene
	key   string
}

// verdict is the server's answer to a rival.
type verdict struct {
	rival *rival
	token uint64 // 0 if the key was held
	at    time.Time
	err   error
}

// leaderURL returns the URL of a route at the server that grants locks, whose listings do not lag.
func (s *scene) leaderURL(route string, query url.Values) string {
	leader := s.leader()
	return "http://" + s.servers.http[leader] + route + "?" + query.Encode()
}

// challenge asks for a key with a long lease, and does not wait for the answer.
func (s *scene) challenge(key string, wait time.Duration) *rival {
	r := &rival{s, key}
	target := s.leaderURL("/acquire", url.Values{"key": {key}, "wait": {wait.String()}, "lease": {longLease.String()}, "note": {rivalNote}})
	go func() {
		token, err := acquire(s.ctx, target)
		if s.ctx.Err() == nil {
			s.journal.add(verdict{r, token, time.Now(), err}, "the rival for %s gets token %d, error %v", key, token, err)
		}
	}()
	return r
}

func acquire(ctx context.Context, target string) (token uint64, err error) {
	body, err := rivalClient.Ask(ctx, http.MethodPost, target)
	if refusal, ok := errors.AsType[api.ResponseError](err); ok && refusal.Code == http.StatusConflict {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	var grant struct {
		Token uint64 `json:"token,string"`
	}
	err = json.Unmarshal(body, &grant)
	return grant.Token, err
}

// queueRival makes the driver wait for a key, and returns once the server has its request.
func (s *scene) queueRival(key string) *rival {
	r := s.challenge(key, longLease)
	s.poll("the rival to queue", func() bool {
		return r.answered() || slices.ContainsFunc(s.holders(key), func(l api.Lock) bool { return l.Waiters > 0 })
	})
	return r
}

// take waits until the driver holds a key, which it then keeps.
func (s *scene) take(key string) *rival {
	r := s.challenge(key, longLease)
	r.awaitGrant()
	return r
}

// isHeld reports whether a single try for a key is refused. If it is not, the driver keeps the key.
func (s *scene) isHeld(key string) bool { return s.challenge(key, 0).awaitVerdict().token == 0 }

func (r *rival) verdicts() []verdict {
	return find(r.scene.journal, func(v verdict) bool { return v.rival == r })
}

func (r *rival) answered() bool { return len(r.verdicts()) > 0 }

func (r *rival) awaitVerdict() verdict {
	r.scene.await("the key "+r.key+" to become free", r.answered)
	v := r.verdicts()[0]
	r.scene.must(v.err)
	return v
}

func (r *rival) awaitGrant() verdict {
	v := r.awaitVerdict()
	r.scene.require(v.token != 0, "the rival was refused")
	return v
}

func (r *rival) release() { r.scene.release(r.key, r.awaitGrant().token) }

// handOver finishes a work that must have kept the rival out, and sees the key go to the rival.
func (c *call) handOver(r *rival) {
	s := c.scene
	if r.answered() {
		r.awaitGrant()
		s.forbid(c.valid(), "two holders: the client calls its lock valid after the rival got the key")
		s.require(false, "the rival got the key while the work was running")
	}
	c.succeed()
	token := r.awaitGrant().token
	s.forbid(token <= c.token, "the work had the token %d, and its successor has %d", c.token, token)
}

// release ends a grant, also behind its holder's back.
func (s *scene) release(key string, token uint64) {
	s.journal.remark("the driver releases %s with token %d", key, token)
	_, err := rivalClient.Ask(s.ctx, http.MethodPost, s.leaderURL("/release", url.Values{"key": {key}, "token": {strconv.FormatUint(token, 10)}}))
	s.must(err)
}

// actAs acquires a key for a long time as another process with this holder ID would, and returns the token.
func (s *scene) actAs(id, key string) uint64 {
	s.journal.remark("the driver acquires %s as %q", key, id)
	query := url.Values{"key": {key}, "holder_id": {id}, "wait": {"0"}, "lease": {longLease.String()}}
	token, err := acquire(s.ctx, s.leaderURL("/acquire", query))
	s.must(err)
	s.require(token != 0, "the driver was refused %s as %q", key, id)
	return token
}

// renewAs renews a lock for a long time as another process with this holder ID would. Its token stays.
func (s *scene) renewAs(id, key string) {
	s.journal.remark("the driver renews %s as %q", key, id)
	query := url.Values{"key": {key}, "holder_id": {id}, "lease": {longLease.String()}}
	_, err := rivalClient.Ask(s.ctx, http.MethodPost, s.leaderURL("/renew", query))
	s.must(err)
}

// expectTokens checks that a key is held with exactly these tokens. Their leases must be long.
func (s *scene) expectTokens(key string, tokens ...uint64) {
	var listed []uint64
	for _, holder := range s.holders(key) {
		listed = append(listed, holder.Token)
	}
	slices.Sort(listed)
	s.forbid(!slices.Equal(listed, slices.Sorted(slices.Values(tokens))), "%s is held with the tokens %d, want %d", key, listed, tokens)
}

// holders returns the server's list of a key's holders.
func (s *scene) holders(key string) (holders []api.Lock) {
	s.must(rivalClient.GetJSON(s.ctx, s.leaderURL("/locks", url.Values{"key": {key}}), &holders))
	return holders
}

// holder returns what the server lists for a call that works.
func (s *scene) holder(key string, c *call) api.Lock {
	holders := s.holders(key)
	i := slices.IndexFunc(holders, func(l api.Lock) bool { return l.Token == c.token })
	s.require(i >= 0, "the work has the token %d, but the holders of %s are %+v", c.token, key, holders)
	return holders[i]
}

// connections returns how many clients the leader counts.
func (s *scene) connections() int {
	var status api.Status
	s.must(rivalClient.GetJSON(s.ctx, s.leaderURL("/status", nil), &status))
	return status.Conns
}

// awaitWaiters waits until exactly so many wait for a key that is held.
func (s *scene) awaitWaiters(key string, count int) {
	s.poll(fmt.Sprintf("the queue of %s to have the length %d", key, count), func() bool {
		holders := s.holders(key)
		return len(holders) > 0 && holders[0].Waiters == count
	})
}
