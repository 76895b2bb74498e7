package peer

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"ticketing/consensus"
)

func TestHandshakeIdentifiesBothMembers(t *testing.T) {
	o := newPipe().handshake(member(1), 2, member(2))
	wantError(t, "dialler", o.diallerErr, "")
	wantError(t, "acceptor", o.acceptorErr, "")
	if o.dialled != (Member{Node: 2, Store: consensus.StoreID{2}, secret: "one"}) ||
		o.accepted != (Member{Node: 1, Store: consensus.StoreID{1}, secret: "one"}) {
		t.Errorf("the dialler has found %v, the acceptor %v", o.dialled, o.accepted)
	}
}

func TestSecretRotation(t *testing.T) {
	for _, pair := range [][2][][]byte{
		{nil, nil},
		{secrets("old"), secrets("old", "new")},
		{secrets("old", "new"), secrets("new", "old")},
		{secrets("new", "old"), secrets("new")},
	} {
		a := member(1).with(func(id *Identity) { id.Secrets = pair[0] })
		b := member(2).with(func(id *Identity) { id.Secrets = pair[1] })
		for _, o := range []outcome{newPipe().handshake(a, 2, b), newPipe().handshake(b, 1, a)} {
			if o.diallerErr != nil || o.acceptorErr != nil {
				t.Errorf("%q and %q: %v, %v", pair[0], pair[1], o.diallerErr, o.acceptorErr)
			}
		}
	}
}

// Both sides log the reason, but an unauthenticated peer never receives it.
func TestRejectionReasons(t *testing.T) {
	const silence = "peer abandoned the handshake, because it is stopping or overloaded, or because of a wrong cluster secret"
	secret := func(list ...string) func(*Identity) {
		return func(id *Identity) { id.Secrets = secrets(list...) }
	}
	for _, c := range []struct {
		name              string
		dialler, acceptor func(*Identity)
		to                consensus.NodeID
		atDialler         string
		atAcceptor        string
	}{
		{name: "another secret", dialler: secret("two"), atDialler: silence, atAcceptor: "peer authentication failed: wrong cluster secret"},
		{name: "one of two, and the acceptor proves the other", dialler: secret("one"), acceptor: secret("two", "one"),
			atDialler: "peer authentication failed: wrong cluster secret", atAcceptor: "peer did not finish the handshake"},
		{name: "a secret that the other's begins with", dialler: secret("on"), atDialler: silence, atAcceptor: "authentication failed: wrong cluster secret"},
		{name: "no secret", dialler: secret(), atDialler: silence, atAcceptor: "peer has no cluster secret, but this node has one"},
		{name: "a secret where there is none", acceptor: secret(), atDialler: silence, atAcceptor: "peer has a cluster secret, but this node has none"},
		{name: "foreign cluster", dialler: func(id *Identity) { id.Cluster = "blues" },
			atDialler: `node 1 belongs to cluster "blues", node 2 to cluster "blue"`, atAcceptor: `node 1 belongs to cluster "blues", node 2 to cluster "blue"`},
		{name: "another list of members", dialler: func(id *Identity) { id.Config[31]++ },
			atDialler: "different member lists", atAcceptor: "different member lists"},
		{name: "another node at that address", to: 3,
			atDialler: "node 1 dialed node 3 but reached node 2", atAcceptor: "node 1 dialed node 3 but reached node 2"},
		{name: "own id", dialler: func(id *Identity) { id.Node = 2 },
			atDialler: "both sides claim to be node 2", atAcceptor: "both sides claim to be node 2"},
		{name: "unknown node ID", dialler: func(id *Identity) { id.Node = 8 },
			atDialler: "node 8 is not a member: valid nodes are 1 to 7", atAcceptor: "node 8 is not a member: valid nodes are 1 to 7"},
		{name: "the same store", dialler: func(id *Identity) { id.Store = consensus.StoreID{2} },
			atDialler: "have the same store ID", atAcceptor: "have the same store ID"},
	} {
		t.Run(c.name, func(t *testing.T) {
			a, b, to := member(1), member(2), consensus.NodeID(2)
			if c.dialler != nil {
				c.dialler(&a)
			}
			if c.acceptor != nil {
				c.acceptor(&b)
			}
			if c.to != 0 {
				to = c.to
			}
			o := newPipe().handshake(a, to, b)
			wantError(t, "dialler", o.diallerErr, c.atDialler)
			wantError(t, "acceptor", o.acceptorErr, c.atAcceptor)
			sent := strings.HasPrefix(o.diallerErr.Error(), "rejected by peer: ")
			if wanted := c.atDialler == c.atAcceptor; sent != wanted || !isRejection(o.acceptorErr) && !isRejection(o.diallerErr) {
				t.Errorf("sent: %v, want %v: %v", sent, wanted, o.diallerErr)
			}
		})
	}
}

func TestOnlyARejectedMemberWithTheNameAndTheSecretIsANamesake(t *testing.T) {
	for name, c := range map[string]struct {
		dialler   func(*Identity)
		to        consensus.NodeID
		noSecrets bool
		want      *Dialler
	}{
		"another first list": {dialler: func(id *Identity) { id.Config[0]++ }, to: 2, want: &Dialler{Node: 1, Store: consensus.StoreID{1}, To: 2}},
		"another number":     {dialler: func(*Identity) {}, to: 3, want: &Dialler{Node: 1, Store: consensus.StoreID{1}, To: 3}},
		"the same number":    {dialler: func(id *Identity) { id.Node = 2 }, to: 3, want: &Dialler{Node: 2, Store: consensus.StoreID{1}, To: 3}},
		"another name":       {dialler: func(id *Identity) { id.Cluster = "red" }, to: 2},
		"another secret":     {dialler: func(id *Identity) { id.Secrets = secrets("two") }, to: 3},
		"no secret":          {dialler: func(id *Identity) { id.Secrets = nil }, to: 3, noSecrets: true},
	} {
		acceptor := member(2)
		if c.noSecrets {
			acceptor.Secrets = nil
		}
		err := newPipe().handshake(member(1).with(c.dialler), c.to, acceptor).acceptorErr
		if rejected, ok := errors.AsType[*RejectedError](err); !ok || !reflect.DeepEqual(rejected.Namesake, c.want) {
			t.Errorf("%s: %#v", name, err)
		}
	}
}

// The dialler does not rely on the checks of the acceptor.
func TestDiallerRejectsToo(t *testing.T) {
	for _, c := range []struct {
		change func(*hello)
		want   string
	}{
		{func(h *hello) { h.node = 3 }, "node 1 dialed node 2 but reached node 3"},
		{func(h *hello) { h.node = 1 }, "both sides claim to be node 1"},
		{func(h *hello) { h.to = 3 }, "node 2 dialed node 3 but reached node 1"},
		{func(h *hello) { h.cluster = "red" }, `cluster "red"`},
		{func(h *hello) { h.config[0]++ }, "different member lists"},
		{func(h *hello) { h.version = 3 }, "remote version 3, local version 2"},
	} {
		w := newPipe()
		sent := make(chan error, 1)
		go func() {
			defer w.acceptor.Close()
			_, raw, _ := readHello(w.acceptor)
			other := member(2)
			h := newHello(&other, 1)
			c.change(h)
			own := h.append(nil)
			_, _ = w.acceptor.Write(own)
			tr := &transcript{secrets: other.Secrets, dialler: raw, acceptor: own}
			_, _ = tr.read(w.acceptor, diallerProves)
			_ = tr.write(w.acceptor, acceptorAnswers, "")
			sent <- tr.await(w.acceptor, diallerAnswers)
		}()
		_, err := ClientHandshake(w.dialler, member(1), 2)
		_ = w.dialler.Close()
		wantError(t, "dialler", err, c.want)
		if !isRejection(err) {
			t.Errorf("%v is not a rejection", err)
		}
		if !strings.Contains(c.want, "version") {
			wantError(t, "acceptor", <-sent, "rejected by peer: ")
		}
	}
}

func TestBothSidesReportVersionMismatch(t *testing.T) {
	newer := func() []byte {
		other := member(1)
		h := newHello(&other, 2)
		h.version = 9
		return h.append(nil)
	}
	const want = "remote version 9, local version 2"
	s := newScriptedConn(newer())
	_, err := ServerHandshake(s, member(2))
	wantError(t, "acceptor", err, want)
	if h, _, err := readHello(&s.written); err != nil || h.version != version {
		t.Errorf("the other is shown version %v, %v", h, err)
	}
	_, err = ClientHandshake(newScriptedConn(newer()), member(1), 2)
	wantError(t, "dialler", err, want)
}

func TestReplayedHandshakeIsRejected(t *testing.T) {
	w := newPipe()
	d, a := &recorded{Conn: w.dialler}, &recorded{Conn: w.acceptor}
	if o := (pipe{d, a}).handshake(member(1), 2, member(2)); o.diallerErr != nil || o.acceptorErr != nil {
		t.Fatal(o.diallerErr, o.acceptorErr)
	}
	_, err := ServerHandshake(newScriptedConn(d.sent.Bytes()), member(2))
	wantError(t, "acceptor", err, "peer authentication failed: wrong cluster secret")
	_, err = ClientHandshake(newScriptedConn(a.sent.Bytes()), member(1), 2)
	wantError(t, "dialler", err, "peer authentication failed: wrong cluster secret")
}

func TestReflectedHandshakeIsRejected(t *testing.T) {
	w := newPipe()
	go func() {
		_, _ = io.Copy(w.acceptor, w.acceptor)
		_ = w.acceptor.Close()
	}()
	_, err := ClientHandshake(w.dialler, member(1), 2)
	_ = w.dialler.Close()
	wantError(t, "dialler", err, "peer authentication failed: wrong cluster secret")
}

func TestConnectionToSelfIsRejected(t *testing.T) {
	o := newPipe().handshake(member(1), 2, member(1))
	wantError(t, "dialler", o.diallerErr, "both sides claim to be node 1")
	wantError(t, "acceptor", o.acceptorErr, "both sides claim to be node 1")
}

// A proof depends on the step, the secret, the reason and the order of the hellos.
func TestProofCoversAllInputs(t *testing.T) {
	base := transcript{dialler: []byte("dialler"), acceptor: []byte("acceptor")}
	seen := map[string]string{}
	note := func(what string, mac []byte) {
		if other, ok := seen[string(mac)]; ok {
			t.Errorf("%s and %s have one proof", what, other)
		}
		seen[string(mac)] = what
	}
	for at := diallerProves; at <= diallerAnswers; at++ {
		note("plain", base.mac([]byte("one"), at, nil))
		note("another secret", base.mac([]byte("two"), at, nil))
		note("no secret", base.mac(noSecret, at, nil))
		note("reason", base.mac([]byte("one"), at, []byte("reason")))
	}
	turned := transcript{dialler: base.acceptor, acceptor: base.dialler}
	note("turned round", turned.mac([]byte("one"), diallerProves, nil))
}

func TestNoBitOfAHandshakeCanBeChanged(t *testing.T) {
	eachByte(t, flip)
}

func TestTruncatedHandshakeFails(t *testing.T) {
	eachByte(t, hangUp)
}

// failing returns err from Read, once left bytes have been read.
type failing struct {
	net.Conn
	left int
	err  error
}

func (c *failing) Read(b []byte) (int, error) {
	if c.left == 0 {
		return 0, c.err
	}
	n, err := c.Conn.Read(b[:min(len(b), c.left)])
	c.left -= n
	return n, err
}

// Members with the right secret restart and time out at any byte.
func TestAnInterruptedHandshakeIsNotBlamedOnTheSecret(t *testing.T) {
	for cause, want := range map[error]int{os.ErrDeadlineExceeded: 0, io.EOF: 1, syscall.ECONNRESET: 1} {
		var mentions []error
		for _, side := range []string{"dialler", "acceptor"} {
			for n := 0; ; n++ {
				w := newPipe()
				if side == "dialler" {
					w.dialler = &failing{w.dialler, n, cause}
				} else {
					w.acceptor = &failing{w.acceptor, n, cause}
				}
				o := w.handshake(member(1), 2, member(2))
				err := map[string]error{"dialler": o.diallerErr, "acceptor": o.acceptorErr}[side]
				if err == nil {
					break
				}
				if isRejection(err) || strings.Contains(err.Error(), "authentication failed") {
					t.Errorf("%v after %d bytes: the %s returned %v", cause, n, side, err)
				}
				if strings.Contains(err.Error(), "secret") {
					mentions = append(mentions, err)
				}
			}
		}
		// A hang-up right after the dialler's first proof is also what another secret looks like.
		if len(mentions) != want || want > 0 && !strings.Contains(mentions[0].Error(), "stopping") {
			t.Errorf("%v: %d errors mention the secret, want %d that names other causes too: %v", cause, len(mentions), want, mentions)
		}
	}
}

// eachByte runs one handshake for each byte sent, and tampers with that byte. A corrupted
// length makes both sides wait, so it also shortens the timeout.
func eachByte(t *testing.T, tamper func(*tampered, []byte) (int, error)) {
	var w pipe
	do := func(c *tampered, b []byte) (int, error) {
		w.setTimeout(100 * time.Millisecond)
		return tamper(c, b)
	}
	for n := 0; ; n++ {
		w = newPipe()
		d := &tampered{Conn: w.dialler, left: n, do: do}
		o := pipe{d, w.acceptor}.handshake(member(1), 2, member(2))
		if !d.reached {
			if n < 2*32 {
				t.Fatalf("the dialler sends only %d bytes", n)
			}
			break
		}
		if o.acceptorErr == nil {
			t.Errorf("byte %d from the dialler: admitted", n)
		}
	}
	for n := 0; ; n++ {
		w = newPipe()
		a := &tampered{Conn: w.acceptor, left: n, do: do}
		o := pipe{w.dialler, a}.handshake(member(1), 2, member(2))
		if !a.reached {
			if n < 2*32 {
				t.Fatalf("the acceptor sends only %d bytes", n)
			}
			return
		}
		if o.diallerErr == nil {
			t.Errorf("byte %d from the acceptor: admitted", n)
		}
	}
}

func TestLengthsAreBoundedBeforeTheSecretIsProven(t *testing.T) {
	a := member(1)
	long := append([]byte(magic), 0, version, 0xff, 0xff)
	for name, in := range map[string][]byte{
		"a hello of 65535 bytes": long,
		"one without a cluster":  append([]byte(magic), 0, version, 0, helloFixedBytes),
		"reason of 65535 bytes":  append(newHello(&a, 2).append(nil), 0xff, 0xff),
	} {
		s := newScriptedConn(append(in, bytes.Repeat([]byte{'x'}, 1<<17)...))
		_, err := ServerHandshake(s, member(2))
		if read := int(s.in.Size()) - s.in.Len(); read > len(in) || !isRejection(err) {
			t.Errorf("%s: %d bytes read of %d, %v", name, read, len(in), err)
		}
	}
}

func TestALongReasonIsCut(t *testing.T) {
	w := newPipe()
	d := member(1).with(func(id *Identity) { id.Cluster = strings.Repeat("\x01", clusterMax) })
	o := w.handshake(d, 2, member(2))
	wantError(t, "dialler", o.diallerErr, `rejected by peer: node 1 belongs to cluster "\x01\x01`)
	if n := len(o.diallerErr.Error()); n > reasonMax+50 {
		t.Errorf("sent in %d bytes", n)
	}
	if got := truncate(strings.Repeat("é", reasonMax)); got != strings.Repeat("é", reasonMax/2) {
		t.Errorf("cut to %q", got)
	}
}

func TestInvalidIdentityPanics(t *testing.T) {
	for _, id := range []Identity{
		{Node: 1}, {Cluster: "blue"}, {Cluster: strings.Repeat("x", clusterMax+1), Node: 1},
		member(1).with(func(id *Identity) { id.Secrets = secrets("one", "") }),
	} {
		func() {
			defer func() {
				if r, _ := recover().(string); !strings.HasPrefix(r, "BUG") {
					t.Errorf("%+v: %q", id, r)
				}
			}()
			_, _ = ClientHandshake(newScriptedConn(nil), id, 2)
		}()
	}
}
