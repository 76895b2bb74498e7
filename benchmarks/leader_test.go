package benchmarks

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"ticketing/proto"
	"ticketing/test/kit/nameserver"
)

// FirstGrant works with every kind of server, and leaves its key held.
func TestTheFirstGrant(t *testing.T) {
	onAllServers(t, func(t *testing.T, s serving) {
		began := time.Now()
		at, err := FirstGrant(t.Context(), s.target, []string{s.addr})
		if err != nil || at.Before(began) || at.After(time.Now()) {
			t.Errorf("granted at %v, begun at %v: error %v", at, began, err)
		}
		if leader, err := Leader(s.target, []string{s.addr}); err != nil || leader != s.addr {
			t.Errorf("%s leads, error %v", leader, err)
		}
	})
}

// FirstGrant retries while the server is down or silent.
func TestTheFirstGrantComesAfterWhatFails(t *testing.T) {
	asked := make(chan bool, 5)
	electing := fakeTicketd(t, func(*proto.Request) []byte {
		select {
		case asked <- true:
		default:
		}
		return proto.AppendError(nil, proto.NoLeader)
	})
	dumb := fakeTicketd(t, func(*proto.Request) []byte { return []byte{'\n'} })
	ctx, cancel := context.WithCancel(t.Context())
	failed := make(chan error)
	go func() {
		_, err := FirstGrant(ctx, "ticketd", []string{electing, dumb, freeAddr(t)})
		failed <- err
	}()
	for range 5 {
		<-asked
	}
	cancel()
	if err := <-failed; !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
	if _, err := FirstGrant(t.Context(), "ticketd", []string{electing, dumb, freeAddr(t), fakeTicketd(t, nil)}); err != nil {
		t.Error(err)
	}
	if _, err := FirstGrant(t.Context(), "mysql", []string{dumb}); err == nil || !strings.Contains(err.Error(), "mysql") {
		t.Errorf("error %v", err)
	}
}

func TestAFollowersRedirectDoesNotHideTheLeadersFailure(t *testing.T) {
	t.Parallel()
	leader := freeAddr(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var requests atomic.Int32
	follower := fakeTicketd(t, func(*proto.Request) []byte {
		if requests.Add(1) == 2 { // the leader has been tried since the first
			cancel()
		}
		return proto.AppendMoved(nil, leader)
	})
	_, err := (&Config{Target: "ticketd", Addrs: []string{follower}}).findLeader(ctx)
	if !errors.Is(err, syscall.ECONNREFUSED) || strings.Contains(err.Error(), "--addr") {
		t.Errorf("error %v", err)
	}
}

func TestARunGetsPastTheFirstAddressesOfAName(t *testing.T) {
	names, err := nameserver.Start("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer names.Close()
	defer func(usual *net.Resolver) { net.DefaultResolver = usual }(net.DefaultResolver)
	net.DefaultResolver = names.Resolver()
	_, port, _ := net.SplitHostPort(fakeTicketd(t, nil))
	silent, err := net.Listen("tcp", "127.0.0.2:"+port)
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	dead, leader := netip.MustParseAddr("127.0.0.3"), netip.MustParseAddr("127.0.0.1")
	names.Set("locks.test", nameserver.Record{Addresses: []netip.Addr{netip.MustParseAddr("127.0.0.2"), dead, leader}})
	cfg := Config{Target: "ticketd", Addrs: []string{"locks.test:" + port}, Conns: 2, Pipeline: 1, For: time.Millisecond}
	if _, err := Run(t.Context(), cfg); err != nil {
		t.Error(err)
	}
}
