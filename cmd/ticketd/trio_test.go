package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ticketing/internal/api"
	"ticketing/internal/memberlist"
	"ticketing/storage"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/rawclient"
	"ticketing/test/kit/require"
)

// patientElection prevents spurious elections on a busy machine.
const patientElection = 5 * time.Second

// steadyLeader is the flag for a test that an election would spoil.
const steadyLeader = "--election-timeout=2s"

// trio is a cluster of three processes.
type trio struct {
	*cluster.Cluster
	t *testing.T
}

// newTrio creates the stores but starts no node. args are added to serve.
func newTrio(t *testing.T, args ...string) *trio {
	t.Helper()
	return newTrioIn(t, nil, args...)
}

// newTrioIn puts the stores into dirs, if given.
func newTrioIn(t *testing.T, dirs []string, args ...string) *trio {
	t.Helper()
	return newTrioOf(t, cluster.Options{Dirs: dirs, Args: args})
}

// newTrioOf adds the common options to opt.
func newTrioOf(t *testing.T, opt cluster.Options) *trio {
	t.Helper()
	opt.Program, opt.Dir, opt.Nodes, opt.Env = os.Args[0], t.TempDir(), 3, []string{runAsServer + "=1", "TICKETD_IO_LOOPS=3"}
	return &trio{cluster.ForTest(t, opt), t}
}

// servingTrio returns a running cluster whose members agree on a leader.
func servingTrio(t *testing.T, args ...string) *trio {
	t.Helper()
	c := newTrio(t, args...)
	c.must(c.StartAll())
	c.whole()
	return c
}

// whole waits until all three are ready and connected to each other.
func (c *trio) whole() {
	c.t.Helper()
	for n := 1; n <= 3; n++ {
		c.wait(fmt.Sprintf("node %d is ready", n), func() bool { return c.ready(n) })
		c.wait(fmt.Sprintf("node %d is connected", n), func() bool {
			return strings.Contains(c.metrics(n), "ticketd_peers_connected 2")
		})
	}
}

func (c *trio) metrics(n int) string {
	c.t.Helper()
	s := process{&cluster.Server{HTTP: c.HTTP(n)}, c.t}
	code, page := s.get("/metrics")
	if code != http.StatusOK {
		c.t.Fatalf("%d, %s", code, page)
	}
	return page
}

func (c *trio) must(err error) { c.t.Helper(); require.NoError(c.t, err) }

// wait returns once cond holds.
func (c *trio) wait(what string, cond func() bool) {
	c.t.Helper()
	c.settle(func() error {
		if !cond() {
			return errors.New("never: " + what)
		}
		return nil
	})
}

// settle retries f until it succeeds, since the members learn of a start, a failure or a new leader one by one.
func (c *trio) settle(f func() error) {
	c.t.Helper()
	for end := time.Now().Add(patience); ; <-time.After(5 * time.Millisecond) {
		err := f()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			c.t.Fatal(err)
		}
	}
}

func (c *trio) ready(n int) bool { return c.Ready(context.Background(), n) }

func (c *trio) leader() int {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	n, err := c.Leader(ctx)
	c.must(err)
	return n
}

// followers returns the two current followers.
func (c *trio) followers() (int, int) {
	c.t.Helper()
	n := c.leader()
	return n%3 + 1, (n+1)%3 + 1
}

func (c *trio) status(n int) (s api.Status) {
	c.t.Helper()
	c.settle(func() (err error) {
		s, err = c.Status(context.Background(), n)
		return err
	})
	return s
}

// awaitCaughtUp waits until a node has the leader's current entries.
func (c *trio) awaitCaughtUp(n int) {
	c.t.Helper()
	all := c.status(c.leader()).Commit
	c.wait(fmt.Sprintf("node %d has all", n), func() bool { return c.status(n).Applied >= all })
}

// ask sends a request on a new connection.
func (c *trio) ask(n int, request []byte) (reply, error) {
	conn, err := rawclient.Dial(c.Addrs()[n-1], "")
	if err != nil {
		return reply{}, err
	}
	defer conn.Close()
	return conn.Ask(request)
}

// grant acquires a key with this prefix and a long lease. Each try uses a new key, since a
// reply may be lost.
func (c *trio) grant(prefix string) (key string, token uint64) {
	c.t.Helper()
	tries := 0
	c.settle(func() error {
		tries++
		key = fmt.Sprint(prefix, tries)
		got, err := c.ask(c.leader(), acquire(0, 3600, 1, key))
		if err == nil && got.Op != 'A' {
			err = fmt.Errorf("%s: %+v", key, got)
		}
		token = got.Token
		return err
	})
	return key, token
}

// held fails the test if a key is free.
func (c *trio) held(key string) {
	c.t.Helper()
	c.settle(func() error {
		got, err := c.ask(c.leader(), acquire(0, 1, 1, key))
		if got.Op == 'A' {
			c.t.Fatalf("%s was granted for an hour, and is free", key)
		}
		if err == nil && got.Op != 'T' {
			err = fmt.Errorf("%s: %+v", key, got)
		}
		return err
	})
}

// equal writes entries until all nodes' digests match at a new index, which it returns.
func (c *trio) equal() (index uint64) {
	c.t.Helper()
	from := uint64(0)
	for n := 1; n <= 3; n++ {
		from = max(from, c.status(n).Commit+1)
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), 10*patience) // a thousand entries take as long as the disk does
	defer cancel()
	index, err := c.AwaitEqualDigests(ctx, from)
	c.must(err)
	return index
}

// awaitLog waits until a node's log contains all of these words.
func (c *trio) awaitLog(n int, words ...string) {
	c.t.Helper()
	c.wait(fmt.Sprintf("node %d logs %q", n, words), func() bool {
		log := c.Log(n)
		for _, w := range words {
			if !strings.Contains(log, w) {
				return false
			}
		}
		return true
	})
}

// storeID is the id of the store in a node's directory.
func (c *trio) storeID(n int) string {
	c.t.Helper()
	s, err := storage.Inspect(c.Dir(n), storage.Options{})
	c.must(err)
	return s.Identity.Store.String()
}

// membership reads the member list of a store.
func (c *trio) membership(dir string) *memberlist.List {
	c.t.Helper()
	s, err := storage.Inspect(dir, storage.Options{})
	c.must(err)
	m, err := memberlist.Decode(s.Identity)
	c.must(err)
	return m
}

// replaceStore requests a store replacement. After a timeout there is no status code.
func (c *trio) replaceStore(asked, node int, store string) (code int, body string) {
	c.t.Helper()
	code, body, err := c.AskToReplace(c.t.Context(), asked, node, store)
	if err != nil {
		return 0, err.Error()
	}
	return code, body
}

// copyStore copies a store that is not in use.
func (c *trio) copyStore(from string) (to string) {
	c.t.Helper()
	to = filepath.Join(c.t.TempDir(), "copy")
	c.must(os.CopyFS(to, os.DirFS(from)))
	return to
}
