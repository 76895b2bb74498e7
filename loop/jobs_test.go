package loop

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"ticketing/lock"
	"ticketing/node"
	"ticketing/proto"
	"ticketing/test/kit/require"
)

// expectReceipt sends an S, which must get a new grant of keys for a minute.
func (c *client) expectReceipt(s *proto.Request, token uint64, keys string) {
	c.t.Helper()
	s.LeaseMillis = 60_000
	s.Limit = 1
	c.write(proto.AppendAcquireJob(nil, s))
	want := proto.AppendReceipt(nil, token, s.Owner, &proto.Receipt{Keys: []byte(keys), RemainingMillis: s.LeaseMillis})
	got := make([]byte, len(want))
	if _, err := io.ReadFull(c.In, got); err != nil || !bytes.Equal(got, want) {
		c.t.Fatalf("got %q and %v, want %q", got, err, want)
	}
}

// The frame is longer than one read.
func TestTheLargestPoolOverSockets(t *testing.T) {
	var keys []string
	for i := range lock.PoolMax {
		keys = append(keys, fmt.Sprintf("%0128d", i))
	}
	p := startReal(t, nil)
	for i, c := range []*client{p.connect(t), p.connectTLS(t)} {
		s := proto.Request{
			Owner: uint64(i), HolderID: []byte(keys[i]), Keys: []byte(strings.Join(keys, " ")), Take: lock.SetMax,
			Note: bytes.Repeat([]byte("n"), lock.NoteMax),
		}
		c.expectReceipt(&s, uint64(i+1), strings.Join(keys[i*lock.SetMax:][:lock.SetMax], " "))
	}
}

func TestStampsAreOfferedOnceTheirRulesAreActive(t *testing.T) {
	p := startReal(t, func(n *node.Config, _ *Config) { n.Upgrade = node.UpgradeConfig{From: lock.JobsVersion, Stay: true} })
	offered := func() bool {
		c := p.dial(t)
		defer c.Close()
		challenge := proto.Challenge{Nonce: c.nonce()}
		return challenge.Stamps()
	}
	p.connect(t).expectReceipt(&proto.Request{Owner: 1, Keys: []byte("a b"), Take: 1}, 1, "a")
	if offered() {
		t.Error("rules 6 are offered before they are active")
	}
	stamped := proto.Request{Owner: 2, LeaseMillis: 60_000, Limit: 1, Keys: []byte("a b"), Take: 1, Stamp: 1}
	for _, frame := range [][]byte{proto.AppendAskTime(nil, 1), proto.AppendAcquireJob(nil, &stamped)} {
		p.connect(t).expect(frame, reply{Op: 'E', Text: "bad_frame"})
	}
	if err := p.Do(t.Context(), func() { _ = p.node.Upgrade() }); err != nil {
		t.Fatal(err)
	}
	require.Eventually(t, "the challenge offers them", offered)
	p.round(t) // all edges know
	p.connect(t).expectReceipt(&stamped, 2, "b")
}

func TestJobRequestsAreOfferedOnceTheirRulesAreActive(t *testing.T) {
	p := startReal(t, func(n *node.Config, _ *Config) { n.Upgrade = node.UpgradeConfig{From: lock.BaseVersion, Stay: true} })
	offered := func() bool {
		c := p.dial(t)
		defer c.Close()
		challenge := proto.Challenge{Nonce: c.nonce()}
		return challenge.Jobs()
	}
	find := proto.AppendFindHolder(nil, 1, []byte("job"), []byte("k"))
	early := p.connect(t)
	if early.acquire(1, "old"); offered() {
		t.Error("rules 5 are offered before they are active")
	}
	p.connect(t).expect(find, reply{Op: 'E', Text: "bad_frame"})
	if err := p.Do(t.Context(), func() { _ = p.node.Upgrade() }); err != nil {
		t.Fatal(err)
	}
	require.Eventually(t, "the challenge offers them", offered)
	p.round(t) // all edges know
	p.connect(t).expectReceipt(&proto.Request{Owner: 2, Keys: []byte("a b"), Take: 1}, 2, "a")
	early.expect(find, reply{Op: 'E', Text: "bad_frame"})
}
