package server

import (
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"ticketing/internal/api"
	"ticketing/proto"
	"ticketing/proto/wire3"
	"ticketing/test/kit/rawclient"
	"ticketing/test/kit/require"
)

// startLimited starts a server with a limit on leases. Its store is not new, so it has no waiting period.
func startLimited(t *testing.T, maxLease time.Duration) *testServer {
	cfg := onDisk(t)
	startServing(t, cfg).mustStop()
	cfg.MaxLease, cfg.Addresses.Wire3 = maxLease, "127.0.0.1:0"
	return startServing(t, cfg)
}

func (s *testServer) wantLongestLease(atMost time.Duration) {
	s.t.Helper()
	for _, l := range getJSON[[]api.Lock](s, "/locks") {
		if l.RemainingS > atMost.Seconds() {
			s.t.Errorf("a lease is longer than %v: %+v", atMost, l)
		}
	}
}

func TestNoFrameOfWire2GetsMoreThanMaxLease(t *testing.T) {
	s := startLimited(t, 10*time.Minute)
	c, k := s.connect(), []byte("k")
	request := func(millis uint32, limit uint16, keys string) *proto.Request {
		return &proto.Request{Owner: uint64(millis), WaitMillis: 1000, LeaseMillis: millis, Limit: limit, Keys: []byte(keys)}
	}
	token := must(t)(c.Ask(acquire(0, 300, 1, "k"))).Token
	want := func(op byte, frame []byte, longest time.Duration) {
		t.Helper()
		if got := must(t)(c.Ask(frame)); got.Op != op || op == 'N' && (got.Token != token || got.Text != "k") {
			t.Errorf("%q gets %v, want %c", frame, got, op)
		}
		s.wantLongestLease(longest)
	}
	for _, frame := range [][]byte{
		acquire(0, 601, 2, "free"), acquire(60, 65535, 2, "k"),
		proto.AppendAcquireExtended(nil, request(600_001, 1, "free")), proto.AppendAcquireExtended(nil, request(600_001, 0, "a b")),
		proto.AppendAcquireDetailed(nil, request(600_001, 3, "free")), proto.AppendAcquireDetailed(nil, request(1<<32-1, 1, "k")),
	} {
		want('B', frame, 5*time.Minute)
	}
	for _, frame := range [][]byte{
		proto.AppendKeep(nil, token, 601, k), proto.AppendRenew(nil, token, 600_001, k), proto.AppendReleaseLater(nil, token, 600_001, k),
	} {
		want('N', frame, 5*time.Minute)
	}
	want('A', acquire(0, 600, 2, "free"), 10*time.Minute)
	want('A', proto.AppendAcquireDetailed(nil, request(600_000, 1, "a b")), 10*time.Minute)
	want('K', proto.AppendKeep(nil, token, 600, k), 10*time.Minute)
	want('K', proto.AppendRenew(nil, token, 600_000, k), 10*time.Minute)
	want('R', proto.AppendReleaseLater(nil, token, 600_000, k), 10*time.Minute)
	want('B', acquire(0, 601, 2, "other"), 10*time.Minute)
	want('R', releaseFrame(token, "k"), 10*time.Minute)
}

// A client that got these answers in another order would take the refused renewal for the accepted one.
func TestARefusedRenewalIsAnsweredInItsTurn(t *testing.T) {
	c, k := startLimited(t, 10*time.Minute).connect(), []byte("k")
	token := must(t)(c.Ask(acquire(0, 300, 1, "k"))).Token
	short, long := proto.AppendRenew(nil, token, 1000, k), proto.AppendRenew(nil, token, 600_001, k)
	frames := slices.Concat(short, long, short, long, proto.AppendReleaseLater(nil, token, 600_001, k), releaseFrame(token, "k"))
	answers := []byte{must(t)(c.Ask(frames)).Op}
	for range 5 {
		answers = append(answers, must(t)(c.Next()).Op)
	}
	if string(answers) != "KNKNNR" {
		t.Errorf("the answers are %s", answers)
	}
}

func TestNoFrameOfWire3GetsMoreThanMaxLease(t *testing.T) {
	s := startLimited(t, 100*time.Second)
	c := rawclient.New(require.Result[net.Conn](t)(net.Dial("tcp", s.Addresses().Wire3)), rawclient.V3)
	defer c.Close()
	var hello wire3.Hello
	wire3.ParseHello(require.Result[[]byte](t)(c.In.Peek(wire3.HelloBytes)), &hello)
	digest := wire3.Digest(nil, new(wire3.SingleFingerprint()), &hello)
	require.Result[int](t)(c.Write(digest[:]))
	require.Result[int](t)(c.In.Discard(wire3.HelloBytes + 1)) // and the byte that accepts the digest
	set := [][]byte{[]byte("a"), []byte("b")}
	for _, step := range []struct {
		frame []byte
		want  byte
	}{
		{wire3.AppendAcquire(nil, 1, 0, 101, []byte("k")), 'B'}, {wire3.AppendAcquireSet(nil, 2, 5, 250, set), 'B'},
		{wire3.AppendAcquire(nil, 3, 0, 100, []byte("k")), 'A'}, {wire3.AppendAcquireSet(nil, 4, 5, 100, set), 'S'},
	} {
		if got := must(t)(c.Ask(step.frame)); got.Op != step.want {
			t.Errorf("%q gets %v, want %c", step.frame, got, step.want)
		}
	}
}

func TestTheWaitingPeriodIsTheLongerOfGrantAfterAndMaxLease(t *testing.T) {
	for _, flags := range [][2]time.Duration{{0, time.Hour}, {time.Minute, time.Hour}, {time.Hour, time.Minute}} {
		cfg := inMemory()
		cfg.GrantAfter, cfg.MaxLease = flags[0], flags[1]
		s := startServing(t, cfg)
		s.lockCall(http.StatusServiceUnavailable, "/acquire?key=k&lease=1")
		if left := s.status().GrantsInS; left < 3000 || left > 3600 {
			t.Errorf("with %v it waits for %v s", flags, left)
		}
	}
}

func TestHTTPCallsNameTheLimit(t *testing.T) {
	s := startLimited(t, 20*time.Second)
	held := "?key=k&token=" + s.lockCall(http.StatusOK, "/acquire?key=k&lease=20").Token
	for _, path := range []string{
		"/acquire?key=free", "/acquire?key=k&wait=1m&lease=20.001", "/acquire?key=free&shared=true&lease=1h",
		"/renew" + held, "/renew" + held + "&lease=21", "/release" + held + "&after=21",
	} {
		text := s.lockCall(http.StatusBadRequest, path).text
		for _, want := range []string{`"error":"lease_too_long"`, `"max_lease_s":20`, "limit of 20s (--max-lease)"} {
			if !strings.Contains(text, want) {
				t.Errorf("%s: %s lacks %s", path, text, want)
			}
		}
	}
	s.wantLongestLease(20 * time.Second)
	s.lockCall(http.StatusOK, "/renew"+held+"&lease=20")
	s.lockCall(http.StatusOK, "/release"+held+"&after=20")
	if got := s.status().MaxLeaseS; got != 20 {
		t.Errorf("the status has a limit of %v s", got)
	}
}

// A stopping server keeps the positions of its waiters, and with them the leases that they have asked for.
func TestAWaiterFromBeforeTheLimitDoesNotGetItsLease(t *testing.T) {
	cfg := onDisk(t)
	s := startServing(t, cfg)
	token := must(t)(s.connect().Ask(acquire(0, 300, 1, "k"))).Token
	waiter := proto.Request{Owner: 7, WaitMillis: proto.WaitForever, LeaseMillis: 3_600_000, Limit: 1, Keys: []byte("k")}
	require.Result[int](t)(s.connect().Write(slices.Concat(acquire(600, 3600, 2, "k"), proto.AppendAcquireExtended(nil, &waiter))))
	s.awaitWaiters(2)
	s.mustStop()

	cfg.MaxLease = 10 * time.Minute
	s = startServing(t, cfg)
	c := s.connect()
	waiter.Try++
	for _, repeated := range [][]byte{acquire(600, 3600, 2, "k"), proto.AppendAcquireExtended(nil, &waiter)} {
		if got := must(t)(c.Ask(repeated)); got.Op != 'B' {
			t.Errorf("%q gets %v", repeated, got)
		}
	}
	waiter.Try, waiter.LeaseMillis = 2, 60_000
	require.Result[int](t)(c.Write(proto.AppendAcquireExtended(nil, &waiter)))
	must(t)(s.connect().Ask(releaseFrame(token, "k")))
	if got := must(t)(c.Next()); got.Op != 'A' || got.Owner != 7 {
		t.Errorf("the waiter that asks for less gets %v", got)
	}
	s.wantLongestLease(time.Minute)
}
