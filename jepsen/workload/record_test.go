package workload

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"ticketing/jepsen/record"
	"ticketing/proto"
	"ticketing/test/kit/need"
	"ticketing/test/kit/rawclient"
	"ticketing/test/model/history"
)

func TestTimesEncloseWhatTheServerSaw(t *testing.T) {
	t.Parallel()
	f := newFake(t, 1)
	c := begin(t, f, 6, "contend", "soak")
	works(t, c, 500)
	r := finish(t, c)
	f.mu.Lock()
	defer f.mu.Unlock()
	order := map[int][]uint64{} // owners, by connection
	for i := range r.Ops {
		o := &r.Ops[i]
		if o.Kind != history.Acquire || o.Outcome == history.Unknown {
			continue
		}
		order[o.Conn] = append(order[o.Conn], o.Owner)
		came, went := f.times[o.Owner][0].Sub(c.start), f.times[o.Owner][1].Sub(c.start)
		if o.Call > int64(came) || int64(came) > int64(went) {
			t.Errorf("the server saw it at %v and answered it at %v: %v", came, went, &o.Op)
		}
		// The server reads the clock before it writes.
		if int64(went) > o.Return {
			t.Errorf("answered at %v: %v", went, &o.Op)
		}
	}
	var came [][]uint64
	for _, made := range f.made {
		if len(made.owners) > 0 { // or its client was too late for a request
			came = append(came, made.owners)
		}
	}
	for conn, owners := range order {
		if !slices.ContainsFunc(came, func(list []uint64) bool { return slices.Equal(list, owners) }) {
			t.Errorf("connection %d: no connection of the server's saw these owners in the order of their calls: %d", conn, owners)
		}
	}
	if len(order) != len(came) {
		t.Errorf("%d connections, and the server saw %d", len(order), len(came))
	}
}

func TestConnectionsOwnersAndKeysAreUnique(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	f := newFake(t, 1)
	lacking := []string{Sharing, HTTP, Inspect, Pools, HolderIDs} // in the fake
	names := slices.DeleteFunc(slices.Clone(Names), func(name string) bool { return slices.Contains(lacking, name) })
	c := begin(t, f, 12, names...)
	for k := range len(c.clients) {
		works(t, c, 100)
		c.Kill(k)
	}
	works(t, c, 100)
	r, _ := breakOff(t, c)
	owners := map[uint64]bool{}
	clientOf, connOf, workloadOf := map[int]int{}, map[int]int{}, map[string]string{}
	for i := range r.Ops {
		o := &r.Ops[i]
		if other, ok := clientOf[o.Conn]; ok && other != o.Client {
			t.Errorf("connection %d has clients %d and %d", o.Conn, o.Client, other)
		}
		clientOf[o.Conn] = o.Client
		if other, ok := connOf[o.Client]; ok && other != o.Conn { // only kills end connections here
			t.Errorf("client %d has connections %d and %d", o.Client, other, o.Conn)
		}
		connOf[o.Client] = o.Conn
		if other, ok := workloadOf[o.Key]; ok && other != o.Workload {
			t.Errorf("workloads %s and %s use key %s", o.Workload, other, o.Key)
		}
		workloadOf[o.Key] = o.Workload
		if o.Kind == history.Acquire {
			if owners[o.Owner] {
				t.Errorf("owner %d again: %v", o.Owner, &o.Op)
			}
			owners[o.Owner] = true
		}
	}
	used := slices.Sorted(maps.Values(workloadOf))
	if used = slices.Compact(used); len(used) != len(names) {
		t.Errorf("workloads at work: %q", used)
	}
}

func TestATokenGrantedTwiceIsInTheRecord(t *testing.T) {
	t.Parallel()
	f := newFake(t, 1)
	f.sameToken = true
	c := begin(t, f, 4, "soak")
	works(t, c, 200)
	r, _ := breakOff(t, c)
	wantViolated(t, r, "granted before")
}

func TestWaitersServedOutOfTurnAreInTheRecord(t *testing.T) {
	t.Parallel()
	f := newFake(t, 1)
	f.lifo = true
	c := begin(t, f, 8, "handoff")
	works(t, c, 200)
	r, _ := breakOff(t, c)
	wantViolated(t, r, "overtook")
}

func wantViolated(t *testing.T, r Result, why string) {
	t.Helper()
	if f := judge(r, false, false); f.Verdict != history.Violated || !strings.Contains(f.Why, why) {
		t.Errorf("%v, %q; want it violated by %q", f.Verdict, f.Why, why)
	}
}

func TestAnAnswerToNothingIsInTheRecord(t *testing.T) {
	t.Parallel()
	f := newFake(t, 1)
	c := begin(t, f, 1, "soak")
	works(t, c, 20)
	f.look(func() bool { f.double = true; return true })()
	works(t, c, 50)
	r := finish(t, c)
	if len(r.UnexpectedReplies) != 1 || !strings.Contains(r.UnexpectedReplies[0], "matches no request") {
		t.Errorf("unexpected replies: %q, want one", r.UnexpectedReplies)
	}
	// The client has turned to a new connection.
	if last := r.Ops[len(r.Ops)-1]; last.Conn != 2 {
		t.Errorf("the last connection is number %d, want 2", last.Conn)
	}
}

func TestKeysLiveForSoManyRequests(t *testing.T) {
	c := &ClientPool{seed: need.Seed(t)}
	k := newKeyring(c, "x", 3)
	uses := map[string]int{}
	for range 5000 {
		uses[k.pick(c.randomness("draw"), 2)] += 2
		uses[k.take(2, 2)] += 2
	}
	current := map[string]bool{}
	for place := range k.keys {
		current[k.keys[place].name] = true
	}
	for name, n := range uses {
		if n > keyUsesMax+1 || n < keyUsesMin && !current[name] {
			t.Errorf("%s is used %d times, want %d to %d", name, n, keyUsesMin, keyUsesMax)
		}
	}
}

func TestARegisterRefusesTokensThatItHasSeenTheSuccessorOf(t *testing.T) {
	var facts []record.Fact
	at := int64(0)
	r := &registers{byKey: map[string]*register{}, note: func(f record.Fact) { facts = append(facts, f) }}
	r.now = func() int64 { at++; return at }
	read := func(token uint64, want ...int) {
		t.Helper()
		if got, ok := r.read(7, []string{"k"}, token); !slices.Equal(got, want) || ok != (want != nil) {
			t.Errorf("token %d reads %d, %v; want %d", token, got, ok, want)
		}
	}
	write := func(token uint64, key string, value int) { r.write(7, []string{key}, token, []int{value}) }
	read(5, 0)
	write(5, "k", 1)
	read(6, 1)
	write(5, "k", 9) // has been read by 6
	read(6, 1)
	write(6, "k", 2)
	read(5)
	write(5, "other", 3)                               // has a register of its own
	r.write(7, []string{"k", "other"}, 5, []int{9, 4}) // one refuses
	r.write(7, []string{"fresh", "other"}, 6, []int{1, 4})
	want := []record.Fact{
		{At: 1, Client: 7, Key: "k", Kind: record.FactRead, Token: 5, Value: 0},
		{At: 2, Client: 7, Key: "k", Kind: record.FactWritten, Token: 5, Value: 1},
		{At: 3, Client: 7, Key: "k", Kind: record.FactRead, Token: 6, Value: 1},
		{At: 4, Client: 7, Key: "k", Kind: record.FactRefused, Token: 5, Value: 9},
		{At: 5, Client: 7, Key: "k", Kind: record.FactRead, Token: 6, Value: 1},
		{At: 6, Client: 7, Key: "k", Kind: record.FactWritten, Token: 6, Value: 2},
		{At: 7, Client: 7, Key: "k", Kind: record.FactRefused, Token: 5, Value: 0},
		{At: 8, Client: 7, Key: "other", Kind: record.FactWritten, Token: 5, Value: 3},
		{At: 9, Client: 7, Key: "k", Kind: record.FactRefused, Token: 5, Value: 9},
		{At: 10, Client: 7, Key: "fresh", Kind: record.FactWritten, Token: 6, Value: 1},
		{At: 11, Client: 7, Key: "other", Kind: record.FactWritten, Token: 6, Value: 4},
	}
	if !slices.Equal(facts, want) {
		t.Errorf("facts:\n%+v\nwant\n%+v", facts, want)
	}
}

// The others on the connection may still be answered.
func TestAnAnswerThatIsThereIsNotLate(t *testing.T) {
	pool := &ClientPool{start: time.Now().Add(-time.Hour), over: context.Background()}
	c := &client{pool: pool, version: rawclient.V2, rand: pool.randomness("patience")}
	n := &conn{client: c, ended: make(chan struct{})}
	calls, _, ok := n.expect([]history.Op{releasing("a", 1), releasing("b", 1)})
	if !ok {
		t.Fatal("a new connection takes no requests")
	}
	reply := proto.AppendReleased(nil, 1, []byte("a"))
	if taken, err := n.frames(reply); taken != len(reply) || err != nil {
		t.Fatal(taken, err)
	}
	calls[0].op.Call = 0 // an hour ago
	for range 100 {
		if o, err := c.await(calls[0]); o.Outcome != history.Released || err != nil {
			t.Fatalf("%v: %v", &o, err)
		}
	}
	if n.spent() {
		t.Errorf("the connection has ended: %v", n.cause)
	}
}

func TestTheSeedDecidesWhatIsDrawn(t *testing.T) {
	n := need.Seed(t)
	draw := func(seed uint64, purpose string) uint64 {
		return (&ClientPool{seed: seed}).randomness(purpose).Uint64()
	}
	first, again := draw(n, "a"), draw(n, "a")
	if first != again || first == draw(n, "b") || first == draw(n+1, "a") {
		t.Error("the same seed and purpose must draw the same, and others something else")
	}
}

func TestEveryWorkloadHasAName(t *testing.T) {
	if got, want := slices.Sorted(maps.Keys(makers)), slices.Sorted(slices.Values(Names)); !slices.Equal(got, want) {
		t.Errorf("workloads %q, names %q", got, want)
	}
}
