package main

import (
	"errors"
	"io"
	"maps"
	"net"
	"strings"
	"syscall"
	"testing"

	"ticketing/consensus"
	"ticketing/internal/credentials"
	"ticketing/internal/memberlist"
	"ticketing/server"
)

func memberTwo(t *testing.T) *server.Config {
	m, err := memberlist.New("c", 2, false, []string{"1=a:1,a:2", "2=b:1,b:2,http=b:3", "3=c:1,c:2"})
	if err != nil {
		t.Fatal(err)
	}
	m.Store = consensus.StoreID{2}
	return &server.Config{Member: m, Listed: m.First()}
}

func TestPeerOverridesWhereToDialAndWhereToListen(t *testing.T) {
	for flags, want := range map[string]struct {
		own   consensus.Addresses
		peers map[consensus.NodeID]string
	}{
		"":                {own: consensus.Addresses{Client: "b:1", Peer: "b:2", HTTP: "b:3"}},
		"1=x 2=y 7=[::1]": {consensus.Addresses{Client: "y:5225", Peer: "y:5226", HTTP: "y:5280"}, map[consensus.NodeID]string{1: "x:5226", 7: "[::1]:5226"}},
		"2=y:9 3=z:8,z:9": {consensus.Addresses{Client: "b:1", Peer: "y:9", HTTP: "b:3"}, map[consensus.NodeID]string{3: "z:9"}},
	} {
		cfg := memberTwo(t)
		err := (&serveFlags{Peer: strings.Fields(flags)}).overrideAddresses(cfg)
		if err != nil || cfg.Own != want.own || !maps.Equal(cfg.Peers, want.peers) {
			t.Errorf("%q: listens at %+v and dials %v, %v", flags, cfg.Own, cfg.Peers, err)
		}
	}
}

func TestABadPeerIsAUsageError(t *testing.T) {
	for _, flags := range []string{"x", "0=x", "8=x", "one=x", "1", "1=", "1=x:0", "1=x:port", "1=:9", "1=x:1,x", "1=x 1=y"} {
		err := (&serveFlags{Peer: strings.Fields(flags)}).overrideAddresses(memberTwo(t))
		if exitCode(err, io.Discard) != exitUsage || !strings.Contains(err.Error(), "--peer") {
			t.Errorf("%q: %v", flags, err)
		}
	}
}

func TestAMemberDoesNotTakeTheAddressesOfItsReplacement(t *testing.T) {
	for store, want := range map[consensus.StoreID]string{{2}: "new:2", {9}: "b:2"} {
		cfg := memberTwo(t)
		cfg.Listed = consensus.MemberList{Slot: 5, Members: []consensus.Member{{Node: 2, Store: store, Addresses: consensus.Addresses{Peer: "new:2"}}}}
		if err := new(serveFlags).overrideAddresses(cfg); err != nil || cfg.Own.Peer != want {
			t.Errorf("with store %x listed, it listens at %s, %v", store, cfg.Own.Peer, err)
		}
	}
}

// A member that gave up its addresses for some that are in use would exit, and could not start again.
func TestAMemberDoesNotMoveToAPortThatAnotherProgramHas(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	port := portOf(ln.Addr().String())
	_, peer := freeAddress(t)
	for oldHost, isOwn := range map[string]bool{"127.0.0.1": true, "0.0.0.0": true, "::": true, "127.0.0.2": false} {
		cfg := memberTwo(t)
		cfg.Credentials.Clients = new(credentials.Clients)
		cfg.Own = consensus.Addresses{Client: ln.Addr().String(), Peer: peer}
		err := (&serveFlags{Insecure: true}).checkMove(t.Context(), cfg, server.Addresses{Listen: net.JoinHostPort(oldHost, port)})
		if isOwn && err != nil || !isOwn && !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("from %s: %v", oldHost, err)
		}
	}
}
