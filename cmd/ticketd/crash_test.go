package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ticketing/test/kit/need"
	"ticketing/test/kit/rawclient"
)

const (
	crashClients  = 16
	keysPerClient = 8
	crashLease    = 3600 // seconds: nothing expires during the test
)

// belief is what the client of a key knows about it.
type belief struct {
	key   string
	token uint64 // holds it; 0: free
	// open: a request is unanswered, so the key may or may not be held.
	open bool
}

// retire switches to another key, because the holder of this one cannot be known.
func (k *belief) retire() { *k = belief{key: k.key + "+"} }

// seen is shared by all clients of a test.
type seen struct {
	answers, grants atomic.Int64

	mu      sync.Mutex
	highest uint64 // token
}

func (s *seen) token() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.highest
}

func (s *seen) raise(token uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.highest = max(s.highest, token)
}

// crashClient works on keys of its own, one request after the other.
type crashClient struct {
	*seen
	owner uint64
	rng   *rand.Rand
	keys  [keysPerClient]belief
}

func newCrashClients(n int) []*crashClient {
	all := &seen{}
	clients := make([]*crashClient, n)
	for i := range clients {
		clients[i] = &crashClient{seen: all, owner: uint64(i), rng: rand.New(rand.NewPCG(uint64(i), 0))}
		for k := range clients[i].keys {
			clients[i].keys[k].key = fmt.Sprintf("key-%d-%d", i, k)
		}
	}
	return clients
}

// errNotServed means that the server was killed or is not the leader.
var errNotServed = errors.New("not served")

// ask sends a request and checks that tokens increase.
func (c *crashClient) ask(conn *client, request []byte) (reply, error) {
	before := c.token()
	got, err := conn.Ask(request)
	switch {
	case err != nil || got.Op == 'M' || got.Op == 'E' && got.Text == "no_leader":
		return got, fmt.Errorf("%w: %+v, %w", errNotServed, got, err)
	case got.Op == 'A' && got.Token <= before:
		return got, fmt.Errorf("token %d of %s, and %d was known before it was asked for", got.Token, got.Text, before)
	case got.Op == 'A':
		c.raise(got.Token)
		c.grants.Add(1)
	}
	c.answers.Add(1)
	return got, nil
}

// workAt sends requests to a server until it is killed.
func (c *crashClient) workAt(addr string) error {
	conn, err := rawclient.Dial(addr, "")
	if err != nil {
		return nil // killed before we connected
	}
	defer conn.Close()
	return c.work(context.Background(), conn)
}

// work sends requests until one is not served.
func (c *crashClient) work(ctx context.Context, conn *client) error {
	for ctx.Err() == nil && !c.allOpen() {
		k := &c.keys[c.rng.IntN(len(c.keys))]
		if k.open {
			continue
		}
		request := acquire(0, crashLease, c.owner, k.key)
		if k.token != 0 {
			request = release(k.token, k.key)
		}
		k.open = true
		got, err := c.ask(conn, request)
		if errors.Is(err, errNotServed) {
			return nil
		}
		if err == nil {
			err = k.learn(got)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *crashClient) allOpen() bool {
	for i := range c.keys {
		if !c.keys[i].open {
			return false
		}
	}
	return true
}

// learn updates the belief from a reply.
func (k *belief) learn(got reply) error {
	switch {
	case k.token == 0 && got.Op == 'A':
		k.token = got.Token
	case k.token != 0 && got.Op == 'R' && got.Token == k.token:
		k.token = 0
	default:
		return fmt.Errorf("%+v, believed %+v", got, *k)
	}
	k.open = false
	return nil
}

// verify compares a restarted server with the acknowledged state, and resolves unanswered
// requests.
func (c *crashClient) verify(conn *client) error {
	for i := range c.keys {
		if err := c.verifyKey(conn, &c.keys[i]); err != nil {
			return err
		}
	}
	return nil
}

func (c *crashClient) verifyKey(conn *client, k *belief) error {
	got, err := c.ask(conn, acquire(0, crashLease, c.owner, k.key))
	switch {
	case err != nil:
		if k.token == 0 || k.open {
			k.retire() // its state is unknown
		}
		return err
	case got.Op == 'A' && k.token != 0 && !k.open:
		return fmt.Errorf("%s was acknowledged under token %d, and is free", k.key, k.token)
	case got.Op == 'T' && k.token == 0 && !k.open:
		return fmt.Errorf("%s was acknowledged as released, and is held", k.key)
	case got.Op == 'A':
		k.token, k.open = got.Token, false
	case got.Op == 'T' && k.open:
		return c.settle(conn, k)
	case got.Op != 'T':
		return fmt.Errorf("%+v for %s", got, k.key)
	}
	return nil
}

// settle resolves an unanswered request whose key is held: by an unseen grant, which cannot be
// released, or after a lost release, whose token is known.
func (c *crashClient) settle(conn *client, k *belief) error {
	if k.token == 0 {
		k.retire()
		return nil
	}
	return c.release(conn, k)
}

// release releases the lock.
func (c *crashClient) release(conn *client, k *belief) error {
	k.open = true
	got, err := c.ask(conn, release(k.token, k.key))
	if err != nil {
		return err
	}
	return k.learn(got)
}

// fillLog grows a server's log in few writes, which is quick even on a slow disk. It returns
// when conn is no longer served.
func fillLog(conn *client) {
	for i, served := 0, true; served; i++ {
		_, served = acquireMany(conn, fmt.Sprint("fill-", i), 1000)
	}
}

// acquireMany pipelines acquires of long keys and returns those granted. served means that all
// were.
func acquireMany(conn *client, prefix string, many int) (granted []string, served bool) {
	var keys []string
	var requests []byte
	for i := range many {
		key := fmt.Sprint(prefix, "-", i, strings.Repeat("k", 100))
		keys, requests = append(keys, key), append(requests, acquire(0, 3600, 1, key)...)
	}
	if _, err := conn.Write(requests); err != nil {
		return nil, false
	}
	for _, key := range keys {
		if got, err := conn.Next(); err != nil || got.Op != 'A' {
			return granted, false
		}
		granted = append(granted, key)
	}
	return granted, true
}

func verifyAll(s *process, clients []*crashClient) {
	s.t.Helper()
	conn := s.connect()
	for i, c := range clients {
		if err := c.verify(conn); err != nil {
			s.t.Fatalf("client %d: %v", i, err)
		}
	}
}

// docs/internals/SPEC.md D19: after each kill -9 under load the store opens, acknowledged state is intact,
// and tokens increase.
func TestKillInTheMiddleOfLoad(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	clients := newCrashClients(crashClients)
	answers := &clients[0].answers
	var working atomic.Int64
	crashes := need.Size(6, 20)
	for round := range crashes {
		s := serve(t, "--data-dir", dir)
		verifyAll(s, clients)
		var wg sync.WaitGroup
		before := answers.Load()
		for i, c := range clients {
			working.Add(1)
			wg.Go(func() {
				defer working.Add(-1)
				if err := c.workAt(s.Addr); err != nil {
					t.Errorf("start %d, client %d: %v", round, i, err)
				}
			})
		}
		// A little later in each round.
		for until := before + int64(100+50*round); answers.Load() < until && working.Load() > 0; {
			<-time.After(time.Millisecond)
		}
		s.kill()
		wg.Wait()
		if t.Failed() || answers.Load() == before {
			t.Fatalf("start %d: %d answers:\n%s", round, answers.Load()-before, &s.Log)
		}
	}
	t.Logf("%d answers, %d kills", answers.Load(), crashes)
	if n := answers.Load(); n < int64(crashes)*100 {
		t.Fatalf("only %d answers: the load was none", n)
	}
}

// docs/internals/SPEC.md D21: a full disk stops the server with exit code 1 and names the file.
// Acknowledged state is intact. A file size limit stands in for the full disk.
func TestDiskThatIsFull(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	s := serve(t, "--data-dir", dir)
	s.stop()
	// A log file begins as 4 MiB of zeros; the limit is in units of 512 bytes.
	limited := append([]string{"-c", `ulimit -f 9000 && exec "$0" "$@"`, os.Args[0]}, serveArgs("--data-dir", dir)...)
	s = serveCommand(t, asServer(exec.Command("sh", limited...)))
	clients := newCrashClients(crashClients)
	var wg sync.WaitGroup
	for _, c := range clients {
		wg.Go(func() {
			if err := c.workAt(s.Addr); err != nil {
				t.Error(err)
			}
		})
	}
	s.until("clients are at work", func() bool { return clients[0].answers.Load() > 100*crashClients })
	fillLog(s.connect())
	if code := s.exit(); code != exitFailure {
		t.Fatalf("exit code %d:\n%s", code, &s.Log)
	}
	wg.Wait()
	if log := s.Log.String(); !strings.Contains(log, dir) || !strings.Contains(log, "acknowledged data is safe") {
		t.Fatalf("log:\n%s", log)
	}
	t.Logf("%d answers before", clients[0].answers.Load())
	verifyAll(serve(t, "--data-dir", dir), clients)
}
