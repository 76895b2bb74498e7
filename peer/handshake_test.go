package peer

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"time"

	"ticketing/consensus"
)

func TestTwoMembersLearnWhoTheOtherIs(t *testing.T) {
	o := newWire().shake(member(1), 2, member(2))
	wantError(t, "dialler", o.diallerErr, "")
	wantError(t, "acceptor", o.acceptorErr, "")
	if o.dialled != (Member{Node: 2, Store: consensus.StoreID{2}}) || o.accepted != (Member{Node: 1, Store: consensus.StoreID{1}}) {
		t.Errorf("the dialler has found %v, the acceptor %v", o.dialled, o.accepted)
	}
}

func TestASecretCanBeChangedOneMemberAfterTheOther(t *testing.T) {
	for _, pair := range [][2][][]byte{
		{nil, nil},
		{secrets("old"), secrets("old", "new")},
		{secrets("old", "new"), secrets("new", "old")},
		{secrets("new", "old"), secrets("new")},
	} {
		a := member(1).with(func(id *Identity) { id.Secrets = pair[0] })
		b := member(2).with(func(id *Identity) { id.Secrets = pair[1] })
		for _, o := range []outcome{newWire().shake(a, 2, b), newWire().shake(b, 1, a)} {
			if o.diallerErr != nil || o.acceptorErr != nil {
				t.Errorf("%q and %q: %v, %v", pair[0], pair[1], o.diallerErr, o.acceptorErr)
			}
		}
	}
}

// Who is refused, and how the logs of both sides say why. Before the secret is
// proven the other side is told nothing.
func TestWhoIsRefused(t *testing.T) {
	const silence = "peer abandoned the handshake"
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
			atDialler: "peer authentication failed: wrong cluster secret", atAcceptor: silence},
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
		{name: "an id that nobody has", dialler: func(id *Identity) { id.Node = 4 },
			atDialler: "node 4 is not a member: valid nodes are 1 to 3", atAcceptor: "node 4 is not a member: valid nodes are 1 to 3"},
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
			o := newWire().shake(a, to, b)
			wantError(t, "dialler", o.diallerErr, c.atDialler)
			wantError(t, "acceptor", o.acceptorErr, c.atAcceptor)
			told := strings.HasPrefix(o.diallerErr.Error(), "rejected by peer: ")
			if wanted := c.atDialler == c.atAcceptor; told != wanted || !isRefusal(o.acceptorErr) && !isRefusal(o.diallerErr) {
				t.Errorf("told: %v, want %v: %v", told, wanted, o.diallerErr)
			}
		})
	}
}

// The dialler looks for itself what an acceptor in the secret might not see.
func TestTheDiallerRefusesToo(t *testing.T) {
	for _, c := range []struct {
		change func(*intro)
		want   string
	}{
		{func(i *intro) { i.node = 3 }, "node 1 dialed node 2 but reached node 3"},
		{func(i *intro) { i.node = 1 }, "both sides claim to be node 1"},
		{func(i *intro) { i.to = 3 }, "node 2 dialed node 3 but reached node 1"},
		{func(i *intro) { i.cluster = "red" }, `cluster "red"`},
		{func(i *intro) { i.config[0]++ }, "different member lists"},
		{func(i *intro) { i.version = 3 }, "remote version 3, local version 2"},
	} {
		w := newWire()
		told := make(chan error, 1)
		go func() {
			defer w.acceptor.Close()
			_, raw, _ := readIntro(w.acceptor)
			other := member(2)
			i := newIntro(&other, 1)
			c.change(i)
			own := i.append(nil)
			_, _ = w.acceptor.Write(own)
			tr := &transcript{secrets: other.Secrets, dialler: raw, acceptor: own}
			_, _ = tr.hear(w.acceptor, diallerProves)
			_ = tr.say(w.acceptor, acceptorAnswers, "")
			told <- tr.await(w.acceptor, diallerAnswers)
		}()
		_, err := Greet(w.dialler, member(1), 2)
		_ = w.dialler.Close()
		wantError(t, "dialler", err, c.want)
		if !isRefusal(err) {
			t.Errorf("%v is no refusal", err)
		}
		if !strings.Contains(c.want, "version") {
			wantError(t, "acceptor", <-told, "rejected by peer: ")
		}
	}
}

func TestMembersOfTwoVersionsBothSaySo(t *testing.T) {
	newer := func() []byte {
		other := member(1)
		i := newIntro(&other, 2)
		i.version = 9
		return i.append(nil)
	}
	const want = "remote version 9, local version 2"
	s := newStranger(newer())
	_, err := Receive(s, member(2), 3)
	wantError(t, "acceptor", err, want)
	if i, _, err := readIntro(&s.took); err != nil || i.version != version {
		t.Errorf("the other is shown version %v, %v", i, err)
	}
	_, err = Greet(newStranger(newer()), member(1), 2)
	wantError(t, "dialler", err, want)
}

// A handshake that somebody has listened to is of no use in another.
func TestAReplayedHandshakeIsRefused(t *testing.T) {
	w := newWire()
	d, a := &recorded{Conn: w.dialler}, &recorded{Conn: w.acceptor}
	if o := (wire{d, a}).shake(member(1), 2, member(2)); o.diallerErr != nil || o.acceptorErr != nil {
		t.Fatal(o.diallerErr, o.acceptorErr)
	}
	_, err := Receive(newStranger(d.sent.Bytes()), member(2), 3)
	wantError(t, "acceptor", err, "peer authentication failed: wrong cluster secret")
	_, err = Greet(newStranger(a.sent.Bytes()), member(1), 2)
	wantError(t, "dialler", err, "peer authentication failed: wrong cluster secret")
}

// Whoever sends a member's own words back to it proves nothing.
func TestAReflectedHandshakeIsRefused(t *testing.T) {
	w := newWire()
	go func() {
		_, _ = io.Copy(w.acceptor, w.acceptor)
		_ = w.acceptor.Close()
	}()
	_, err := Greet(w.dialler, member(1), 2)
	_ = w.dialler.Close()
	wantError(t, "dialler", err, "peer authentication failed: wrong cluster secret")
}

// Somebody in between who joins a member's two sides gets neither to take the
// other for another member.
func TestAMemberThatIsLedToItselfIsRefused(t *testing.T) {
	o := newWire().shake(member(1), 2, member(1))
	wantError(t, "dialler", o.diallerErr, "both sides claim to be node 1")
	wantError(t, "acceptor", o.acceptorErr, "both sides claim to be node 1")
}

// No step's proof is good for another step, other words, or another order.
func TestAProofIsGoodForOneThingOnly(t *testing.T) {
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
		note("words", base.mac([]byte("one"), at, []byte("words")))
	}
	turned := transcript{dialler: base.acceptor, acceptor: base.dialler}
	note("turned round", turned.mac([]byte("one"), diallerProves, nil))
}

// Whatever bit of a handshake is changed on the way, the side that gets it does
// not let the other in.
func TestNoBitOfAHandshakeCanBeChanged(t *testing.T) {
	eachByte(t, flip)
}

// A handshake that ends early, wherever it ends, is none.
func TestNoBeginningOfAHandshakeIsEnough(t *testing.T) {
	eachByte(t, hangUp)
}

// eachByte tampers with each byte that either side sends, one a handshake. Where
// that makes a length larger both sides wait for each other, so time is short from
// then on.
func eachByte(t *testing.T, tamper func(*tampered, []byte) (int, error)) {
	var w wire
	do := func(c *tampered, b []byte) (int, error) {
		w.hurry(100 * time.Millisecond)
		return tamper(c, b)
	}
	for n := 0; ; n++ {
		w = newWire()
		d := &tampered{Conn: w.dialler, left: n, do: do}
		o := wire{d, w.acceptor}.shake(member(1), 2, member(2))
		if !d.met {
			if n < 2*32 {
				t.Fatalf("the dialler sends only %d bytes", n)
			}
			break
		}
		if o.acceptorErr == nil {
			t.Errorf("byte %d from the dialler: let in", n)
		}
	}
	for n := 0; ; n++ {
		w = newWire()
		a := &tampered{Conn: w.acceptor, left: n, do: do}
		o := wire{w.dialler, a}.shake(member(1), 2, member(2))
		if !a.met {
			if n < 2*32 {
				t.Fatalf("the acceptor sends only %d bytes", n)
			}
			return
		}
		if o.diallerErr == nil {
			t.Errorf("byte %d from the acceptor: let in", n)
		}
	}
}

// Lengths are looked at before what they announce is read.
func TestLengthsAreBoundedBeforeTheSecretIsProven(t *testing.T) {
	a := member(1)
	long := append([]byte(magic), 0, version, 0xff, 0xff)
	for name, in := range map[string][]byte{
		"an introduction of 65535 bytes": long,
		"one without a cluster":          append([]byte(magic), 0, version, 0, introFixed),
		"words of 65535 bytes":           append(newIntro(&a, 2).append(nil), 0xff, 0xff),
	} {
		s := newStranger(append(in, bytes.Repeat([]byte{'x'}, 1<<17)...))
		_, err := Receive(s, member(2), 3)
		if read := int(s.in.Size()) - s.in.Len(); read > len(in) || !isRefusal(err) {
			t.Errorf("%s: %d bytes read of %d, %v", name, read, len(in), err)
		}
	}
}

func TestALongReasonIsCut(t *testing.T) {
	w := newWire()
	d := member(1).with(func(id *Identity) { id.Cluster = strings.Repeat("\x01", clusterMax) })
	o := w.shake(d, 2, member(2))
	wantError(t, "dialler", o.diallerErr, `rejected by peer: node 1 belongs to cluster "\x01\x01`)
	if n := len(o.diallerErr.Error()); n > wordsMax+50 {
		t.Errorf("told in %d bytes", n)
	}
	if got := cut(strings.Repeat("é", wordsMax)); got != strings.Repeat("é", wordsMax/2) {
		t.Errorf("cut to %q", got)
	}
}

func TestAnIdentityThatNobodyHasIsABug(t *testing.T) {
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
			_, _ = Greet(newStranger(nil), id, 2)
		}()
	}
}
