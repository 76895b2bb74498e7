package testbed

import (
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"ticketing/consensus"
	"ticketing/proto/peer"
	"ticketing/test/kit/faultproxy"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// testLinks are links whose ends are a test's connections instead of nodes.
type testLinks struct {
	links
	t         *testing.T
	listeners [3]net.Listener // by number less one
}

func newTestLinks(t *testing.T, netns bool) *testLinks {
	t.Helper()
	l, err := newLinks(Options{Nodes: 3, Netns: netns})
	if err != nil {
		t.Fatal(err)
	}
	w := &testLinks{links: l, t: t}
	dir := t.TempDir()
	t.Cleanup(func() {
		if err := l.close(); err != nil {
			t.Error(err)
		}
		for _, ln := range w.listeners {
			ln.Close()
		}
		nothingLeft(t, dir)
	})
	for i := range w.listeners {
		w.at(i+1, func(host string) { w.listeners[i], err = net.Listen("tcp", host+":0") })
		w.must(err)
	}
	l.begin(func(n int) string { return w.listeners[n-1].Addr().String() }, introduced)
	return w
}

func (w *testLinks) must(err error) { w.t.Helper(); require.NoError(w.t, err) }

// at calls f where node n is.
func (w *testLinks) at(n int, f func(host string)) {
	w.t.Helper()
	places := w.hosts()
	if places == nil {
		f("127.0.0.1")
		return
	}
	w.must(places[n-1].Enter(func() error { f(places[n-1].IP()); return nil }))
}

// dial has node from dial node to.
func (w *testLinks) dial(from, to int) (c net.Conn) {
	w.t.Helper()
	address := w.listeners[to-1].Addr().String()
	if fronts := w.proxyAddrs(); fronts != nil {
		address = fronts[to-1]
	}
	var err error
	w.at(from, func(string) { c, err = net.DialTimeout("tcp", address, patience) })
	w.must(err)
	w.keep(c)
	return c
}

func (w *testLinks) accept(n int) net.Conn {
	w.t.Helper()
	c, err := w.listeners[n-1].Accept()
	w.must(err)
	w.keep(c)
	return c
}

func (w *testLinks) keep(c net.Conn) {
	w.t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(patience))
}

// identity is how node n introduces itself.
func identity(n int) peer.Identity {
	return peer.Identity{Cluster: "testLinks", Node: consensus.NodeID(n), Store: consensus.StoreID{byte(n)}}
}

// connect returns both ends of a connection that node from has dialled, after the
// members' handshake.
func (w *testLinks) connect(from, to int) (dialler, acceptor net.Conn) {
	w.t.Helper()
	dialler = w.dial(from, to)
	greeted := make(chan error, 1)
	go func() {
		_, err := peer.ClientHandshake(dialler, identity(from), consensus.NodeID(to))
		greeted <- err
	}()
	acceptor = w.accept(to)
	who, err := peer.ServerHandshake(acceptor, identity(to))
	w.must(errors.Join(err, <-greeted))
	if int(who.Node) != from {
		w.t.Fatalf("node %d has dialled, and is taken for %d", from, who.Node)
	}
	return dialler, acceptor
}

func say(t *testing.T, c net.Conn, text string) {
	t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatal(err)
	}
}

// wantData expects exactly these bytes.
func wantData(t *testing.T, c net.Conn, text string) {
	t.Helper()
	b := make([]byte, len(text))
	if _, err := io.ReadFull(c, b); err != nil || string(b) != text {
		t.Fatalf("heard %q, %v, and wanted %q", b, err, text)
	}
}

// wantSilence expects neither data nor a close.
func wantSilence(t *testing.T, c net.Conn) {
	t.Helper()
	_ = c.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	b := make([]byte, 1)
	if n, err := c.Read(b); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("heard %q, %v, and wanted nothing", b[:n], err)
	}
	_ = c.SetReadDeadline(time.Now().Add(patience))
}

func hearsTheEnd(t *testing.T, c net.Conn) {
	t.Helper()
	if b, err := io.ReadAll(c); err != nil || len(b) > 0 {
		t.Fatalf("heard %q, %v, and wanted the end", b, err)
	}
}

func hearsAReset(t *testing.T, c net.Conn) {
	t.Helper()
	b, err := io.ReadAll(c)
	if !errors.Is(err, syscall.ECONNRESET) {
		t.Fatalf("heard %q, %v, and wanted a reset", b, err)
	}
}

// A cut affects one direction, whichever side dialled: its data is held back in order,
// and other traffic continues. Cutting twice changes nothing.
func TestACutHoldsOneDirectionBack(t *testing.T) {
	inEachWay(t, func(t *testing.T, netns bool) {
		w := newTestLinks(t, netns)
		one, two := w.connect(1, 2) // on each the ends of nodes 1 and 2
		twoToo, oneToo := w.connect(2, 1)
		w.must(errors.Join(w.Cut(1, 2), w.Cut(1, 2)))
		for range 2 {
			say(t, one, "held")
			say(t, oneToo, "held")
			say(t, two, "back")
			say(t, twoToo, "back")
			wantData(t, one, "back")
			wantData(t, oneToo, "back")
		}
		wantSilence(t, two)
		wantSilence(t, twoToo)
		third, first := w.connect(3, 1)
		say(t, third, "hello")
		wantData(t, first, "hello")

		w.must(errors.Join(w.Heal(1, 2), w.Heal(1, 2)))
		wantData(t, two, "heldheld")
		wantData(t, twoToo, "heldheld")
		say(t, one, "again")
		wantData(t, two, "again")
	})
}

// A cut holds back a close too.
func TestEndsKeepToACut(t *testing.T) {
	inEachWay(t, func(t *testing.T, netns bool) {
		w := newTestLinks(t, netns)
		one, two := w.connect(1, 2)
		twoToo, oneToo := w.connect(2, 1)
		w.must(w.Cut(1, 2))
		say(t, one, "last")
		one.Close()
		oneToo.Close()
		wantSilence(t, two)
		wantSilence(t, twoToo)
		w.must(w.Heal(1, 2))
		wantData(t, two, "last")
		hearsTheEnd(t, two)
		hearsTheEnd(t, twoToo)

		one, two = w.connect(1, 2)
		twoToo, oneToo = w.connect(2, 1)
		w.must(w.Cut(1, 2))
		two.Close() // which the other direction tells
		twoToo.Close()
		hearsTheEnd(t, one)
		hearsTheEnd(t, oneToo)
	})
}

// Nobody is reached over a cut, from neither side.
func TestNoNewConnectionOverACut(t *testing.T) {
	t.Parallel()
	w := newTestLinks(t, false)
	for _, cut := range [][2]int{{1, 2}, {2, 1}} {
		w.must(w.Cut(cut[0], cut[1]))
		dialler := w.dial(1, 2)
		greeted := make(chan error, 1)
		go func() {
			_, err := peer.ClientHandshake(dialler, identity(1), 2)
			greeted <- err
		}()
		select {
		case err := <-greeted:
			t.Fatalf("greeted over the cut %v: %v", cut, err)
		case <-time.After(100 * time.Millisecond): // it must not come at all
		}
		received := make(chan error, 1)
		go func() {
			_, err := peer.ServerHandshake(w.accept(2), identity(2))
			received <- err
		}()
		w.must(w.Heal(cut[0], cut[1]))
		w.must(errors.Join(<-greeted, <-received))
	}
}

// A node that is not there is refused, but not over a cut.
func TestNoServerBehindAProxy(t *testing.T) {
	t.Parallel()
	w := newTestLinks(t, false)
	w.listeners[1].Close()
	w.must(w.Cut(2, 1))
	dialler := w.dial(1, 2)
	refused := make(chan error, 1)
	go func() {
		_, err := peer.ClientHandshake(dialler, identity(1), 2)
		refused <- err
	}()
	select {
	case err := <-refused:
		t.Fatalf("told over the cut: %v", err)
	case <-time.After(100 * time.Millisecond): // it must not come at all
	}
	w.must(w.Heal(2, 1))
	if err := <-refused; !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("of a node that is not there it hears %v", err)
	}
}

// A delay holds back each piece and the end, keeps their order, and is of one
// direction.
func TestADelay(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	w := newTestLinks(t, false)
	const delay, long = 300 * time.Millisecond, 2 * time.Second
	one, two := w.connect(1, 2)
	w.must(w.Delay(1, 2, delay))
	began := time.Now()
	say(t, one, "a")
	wantData(t, two, "a")
	if took := time.Since(began); took < delay {
		t.Errorf("it came after %v, and was to be held back for %v", took, delay)
	}
	say(t, two, "back")
	wantData(t, one, "back")
	w.must(w.Delay(1, 2, long))
	say(t, one, "b")
	wantSilence(t, two) // by now the proxy has read it: what follows is another piece
	w.must(w.Delay(1, 2, 0))
	say(t, one, "c")
	one.Close()
	wantData(t, two, "bc")
	hearsTheEnd(t, two)
}

// Reset ends what one node has dialled to another, and nothing else, also over a
// cut.
func TestAReset(t *testing.T) {
	t.Parallel()
	w := newTestLinks(t, false)
	one, two := w.connect(1, 2)
	other, end := w.connect(2, 1)
	w.must(w.Reset(1, 2))
	hearsAReset(t, one)
	hearsAReset(t, two)
	say(t, other, "still here")
	wantData(t, end, "still here")

	one, two = w.connect(1, 2)
	w.must(errors.Join(w.Cut(1, 2), w.Cut(2, 1)))
	w.must(w.Reset(1, 2))
	hearsAReset(t, one)
	hearsAReset(t, two)
}

// A process that dies with something unread resets its connections: that goes on
// to the other end.
func TestAResetIsHandedOn(t *testing.T) {
	t.Parallel()
	w := newTestLinks(t, false)
	for _, of := range []int{0, 1} {
		one, two := w.connect(1, 2)
		ends := []net.Conn{one, two}
		faultproxy.Abort(ends[of].(*net.TCPConn))
		hearsAReset(t, ends[1-of])
	}
}

// Much more than a proxy holds goes through, in both directions at once.
func TestMuchGoesThroughAProxy(t *testing.T) {
	t.Parallel()
	w := newTestLinks(t, false)
	one, two := w.connect(1, 2)
	much := make([]byte, 8*faultproxy.BufferBytes)
	for i := range much {
		much[i] = byte(i * i >> 8)
	}
	type end struct{ from, to net.Conn }
	heard := make(chan []byte, 2)
	for _, e := range []end{{one, two}, {two, one}} {
		go func() { _, _ = e.from.Write(much) }()
		go func() {
			b := make([]byte, len(much))
			n, _ := io.ReadFull(e.to, b)
			heard <- b[:n]
		}()
	}
	for range 2 {
		if got := <-heard; !slices.Equal(got, much) {
			t.Errorf("of %d bytes %d came, or others", len(much), len(got))
		}
	}
}

// Close does not wait for an unfinished handshake, a cut or a delay.
func TestCloseWaitsForNobody(t *testing.T) {
	t.Parallel()
	w := newTestLinks(t, false)
	silent := w.dial(1, 2)
	one, two := w.connect(1, 2)
	third, first := w.connect(3, 1)
	w.must(w.Delay(3, 1, time.Hour))
	w.must(w.Cut(1, 2))
	say(t, one, "held")
	say(t, third, "held")
	wantSilence(t, two)
	wantSilence(t, first)
	w.must(w.close())
	for _, c := range []net.Conn{silent, one, two, third, first} {
		if b, err := io.ReadAll(c); len(b) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("heard %q, %v after the end", b, err)
		}
	}
	w.must(w.close())
}

func TestASilentHopPassesOnlyNewConnections(t *testing.T) {
	t.Parallel()
	w := newTestLinks(t, false)
	one, two := w.connect(1, 2)
	w.must(w.Silence(1, 2))
	say(t, one, string(make([]byte, 16*faultproxy.BufferBytes))) // more than all buffers hold
	one.Close()
	wantSilence(t, two)
	if _, discarded, _ := w.Disturbed(); discarded == 0 {
		t.Error("no bytes were counted")
	}
	one, two = w.connect(1, 2)
	say(t, one, "new")
	wantData(t, two, "new")
}
