package loop

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/panjf2000/gnet/v2"
	"go.uber.org/goleak"

	"ticketing/internal/handshakes"
	"ticketing/proto"
	"ticketing/test/kit/rawclient"
)

func TestMain(m *testing.M) {
	// gnet starts two pools of workers when it is imported.
	goleak.VerifyTestMain(m, goleak.IgnoreCurrent())
}

// patience is how long a test waits for what should come at once.
const patience = 60 * time.Second

type testServer struct {
	*Server
	fake *fakeSequencer
	set  *metrics.Set
	log  *logLines
}

func testConfig(r Sequencer) Config {
	loops, _ := strconv.Atoi(cmp.Or(os.Getenv("TICKETD_IO_LOOPS"), "1")) // Start rejects 0
	return Config{
		IOLoops:   loops,
		Sequencer: r,
		Listen:    "127.0.0.1:0",
		MaxConns:  5000,
		Limits:    DefaultLimits(),
		Log:       slog.New(slog.DiscardHandler),
		Metrics:   metrics.NewSet(),
		Clock:     BootClock,
		Auth:      Auth{Account: func([]byte) Account { return Account{} }, Loads: func() uint64 { return 0 }},

		Handshakes: handshakes.NewQueue(1, metrics.NewSet(), slog.New(slog.DiscardHandler)),
	}
}

// start runs a server on a free port; change may alter its configuration. The
// end of the test checks that it ends when told to.
func start(t *testing.T, change func(*Config)) *testServer {
	t.Helper()
	ts := &testServer{fake: newFakeReplica(), set: metrics.NewSet(), log: &logLines{}}
	cfg := testConfig(ts.fake)
	cfg.Metrics = ts.set
	cfg.Log = slog.New(slog.NewTextHandler(ts.log, nil))
	if change != nil {
		change(&cfg)
	}
	s, err := Start(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ts.Server = s
	t.Cleanup(func() { ts.stop(t) })
	ts.shrinkSendBuffers(t)
	return ts
}

func (ts *testServer) stop(t *testing.T) {
	t.Helper()
	ts.Drain(0)
	select {
	case <-ts.Done():
	case <-time.After(patience):
		t.Error("the server does not end")
	}
}

// visit gives each frontend a turn, and then calls f with exclusive access to it.
func (ts *testServer) visit(t *testing.T, f func(*frontend)) {
	t.Helper()
	for _, l := range ts.loops {
		done := make(chan struct{})
		if err := l.turns.loop.Execute(t.Context(), gnet.RunnableFunc(func(context.Context) error {
			defer close(done)
			l.turn()
			f(l.frontend)
			return nil
		})); err != nil {
			t.Fatal(err)
		}
		<-done
	}
}

// sum adds up f over the connections that have a deadline.
func (ts *testServer) sum(t *testing.T, f func(*conn) int) (n int) {
	t.Helper()
	ts.visit(t, func(fe *frontend) {
		for _, c := range fe.deadlines.heap {
			n += f(c)
		}
	})
	return n
}

// round waits until all that has been submitted so far has been through a whole round.
func (ts *testServer) round(t *testing.T) {
	t.Helper()
	for range 2 { // Do returns at the start of its round
		if err := ts.Do(t.Context(), func() {}); err != nil {
			t.Fatal(err)
		}
	}
}

// metric returns the value of one line of the metrics page, or "".
func (ts *testServer) metric(name string) string {
	var b strings.Builder
	ts.set.WritePrometheus(&b)
	for line := range strings.Lines(b.String()) {
		if rest, ok := strings.CutPrefix(line, name+" "); ok {
			return strings.TrimSpace(rest)
		}
	}
	return ""
}

// client is the raw side of a test.
type client struct {
	t *testing.T
	*rawclient.Conn
}

func (ts *testServer) dial(t *testing.T) *client {
	t.Helper()
	nc, err := net.Dial("tcp", ts.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	return ts.adopt(t, nc)
}

func (ts *testServer) adopt(t *testing.T, nc net.Conn) *client {
	t.Cleanup(func() { nc.Close() })
	return &client{t, rawclient.New(nc, rawclient.V2)}
}

// nonce reads the challenge.
func (c *client) nonce() []byte {
	c.t.Helper()
	line, err := c.In.ReadBytes('\n')
	if err != nil {
		c.t.Fatalf("no challenge: %v", err)
	}
	var ch proto.Challenge
	if _, ok := proto.ParseChallenge(line, &ch); !ok || ch.Nonce == nil {
		c.t.Fatalf("not a challenge: %q", line)
	}
	return ch.Nonce
}

func answer(secret string, nonce []byte) []byte {
	return append(proto.Digest([]byte(secret), nonce), '\n')
}

// connect returns a client that has answered the challenge.
func (ts *testServer) connect(t *testing.T) *client {
	t.Helper()
	c := ts.dial(t)
	c.write(answer("", c.nonce()))
	return c
}

func (c *client) write(b []byte) {
	c.t.Helper()
	if _, err := c.Write(b); err != nil {
		c.t.Fatalf("write: %v", err)
	}
}

type reply = rawclient.Reply

// next reads one reply, or fails.
func (c *client) next() reply {
	c.t.Helper()
	r, err := c.ReadReply()
	if err != nil {
		c.t.Fatalf("no reply: %v", err)
	}
	return r
}

// rest reads to the end of the stream.
func (c *client) rest() string {
	c.t.Helper()
	b, err := io.ReadAll(c.In)
	if err != nil {
		c.t.Fatalf("the stream does not end cleanly: %v", err)
	}
	return string(b)
}

func (c *client) acquire(owner uint64, key string) reply {
	c.t.Helper()
	c.write(acquire(owner, key))
	return c.next()
}

func acquire(owner uint64, key string) []byte {
	return proto.AppendAcquire(nil, 1, 1, owner, []byte(key))
}

// openFiles counts the descriptors of this process.
func openFiles(t *testing.T) int {
	t.Helper()
	names, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	return len(names)
}

// A replica that can't go on ends the server, with its reason and no more answers.
func TestAReplicaThatCantFollowTheLogEndsTheServer(t *testing.T) {
	newer := errors.New("a newer version has led")
	ts := start(t, nil)
	c := ts.connect(t)
	c.acquire(1, "before")
	look(ts.fake, func() bool { ts.fake.lost = newer; return true })
	c.write(acquire(2, "k"))
	if got := c.rest(); got != "" {
		t.Errorf("answered %q", got)
	}
	<-ts.Done()
	if err := ts.Err(); err != newer {
		t.Errorf("it ended with %v", err)
	}
	if _, err := Start(testConfig(ts.fake)); err != newer {
		t.Errorf("its start ended with %v", err)
	}
}

// Without these functions, the first client would crash the server.
func TestAServerDoesNotStartWithoutTheAccountsOfSecrets(t *testing.T) {
	for _, omit := range []func(*Auth){func(a *Auth) { a.Account = nil }, func(a *Auth) { a.Loads = nil }} {
		cfg := testConfig(newFakeReplica())
		omit(&cfg.Auth)
		if s, err := Start(cfg); err == nil {
			s.Drain(0)
			t.Error("it has started")
		}
	}
}
