package main

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"

	"ticketing/consensus"
	"ticketing/internal/credentials"
	"ticketing/internal/dial"
	"ticketing/internal/memberlist"
	"ticketing/server"
)

func memberTwo(t *testing.T) *server.Config {
	m, err := memberlist.New("c", 2, false, []string{"1=a:1,a:2", "2=b:1,b:2,http=b:3", "3=c:1,c:2"})
	if err != nil {
		t.Fatal(err)
	}
	m.Store = consensus.StoreID{2}
	return &server.Config{Member: m, Listed: m.First(), DataDir: t.TempDir(), Names: dial.NewNames(slog.New(slog.DiscardHandler))}
}

// startedWith returns the flags of a member that has read these values of --peer.
func startedWith(t *testing.T, cfg *server.Config, peers string) *serveFlags {
	t.Helper()
	f := &serveFlags{Peer: strings.Fields(peers), Insecure: true}
	if err := errors.Join(f.loadOverrides(cfg), f.place(cfg)); err != nil {
		t.Fatal(err)
	}
	return f
}

func TestPeerOverridesWhereToDialAndWhereToListen(t *testing.T) {
	for flags, want := range map[string]struct {
		own   consensus.Addresses
		peers string
	}{
		"":                {consensus.Addresses{Client: "b:1", Peer: "b:2", HTTP: "b:3"}, "a:2 c:2"},
		"1=x 2=y 3=[::1]": {consensus.Addresses{Client: "y:5225", Peer: "y:5226", HTTP: "y:5280"}, "x:5226 [::1]:5226"},
		"2=y:9 3=z:8,z:9": {consensus.Addresses{Client: "b:1", Peer: "y:9", HTTP: "b:3"}, "a:2 z:9"},
	} {
		cfg := memberTwo(t)
		startedWith(t, cfg, flags)
		if cfg.Own != want.own || strings.Join(cfg.OtherPeers(), " ") != want.peers {
			t.Errorf("%q: listens at %+v and dials %v", flags, cfg.Own, cfg.OtherPeers())
		}
	}
}

func TestAMemberWithPeerFollowsTheAddressesThatAreSetLater(t *testing.T) {
	otherClient := consensus.Addresses{Client: "b:7", Peer: "b:2"}
	for _, c := range []struct {
		flag      string
		set, want consensus.Addresses
	}{
		{"2=y", consensus.Addresses{Client: "z:1", Peer: "z:2"}, consensus.Addresses{Client: "z:1", Peer: "z:2"}},
		{"2=y", otherClient, otherClient},
		{"2=y:9", otherClient, consensus.Addresses{Client: "b:7", Peer: "y:9"}},
	} {
		cfg := memberTwo(t)
		f := startedWith(t, cfg, c.flag)
		cfg.Listed = consensus.MemberList{Slot: 5, Members: []consensus.Member{{Node: 2, Store: cfg.Member.Store, Addresses: c.set}}}
		if got := f.ownChoices(cfg)[0]; got != c.want {
			t.Errorf("%+v: listens at %+v", c, got)
		}
	}
}

// Go's resolver refuses the name no..where without asking a server.
func TestAMemberThatLacksItsAddressesStartsOnItsSecondChoice(t *testing.T) {
	flag, peer := freeAddress(t)
	here := consensus.Addresses{Client: strings.Split(flag, ",")[0], Peer: peer}
	cfg := memberTwo(t)
	cfg.Credentials.Clients = new(credentials.Clients)
	cfg.Listed = consensus.MemberList{Slot: 5, Members: []consensus.Member{{Node: 2, Store: cfg.Member.Store, Addresses: here}}}
	cfg.Names = dial.NewNames(slog.New(slog.DiscardHandler))
	f := startedWith(t, cfg, "2=no..where:2")
	if err := f.orSecondChoice(t.Context(), cfg, f.checkNetwork(t.Context(), cfg, realNetwork(cfg.Names))); err != nil || cfg.Addresses.Peer != peer {
		t.Errorf("it listens at %+v, %v", cfg.Addresses, err)
	}
}

func TestABadPeerIsAUsageError(t *testing.T) {
	for _, flags := range []string{"x", "0=x", "8=x", "one=x", "1", "1=", "1=x:0", "1=x:port", "1=:9", "1=x:1,x", "1=x 1=y"} {
		err := (&serveFlags{Peer: strings.Fields(flags)}).loadOverrides(memberTwo(t))
		if exitCode(err, io.Discard) != exitUsage || !strings.Contains(err.Error(), "--peer") {
			t.Errorf("%q: %v", flags, err)
		}
	}
}

func TestAMemberDoesNotTakeTheAddressesOfItsReplacement(t *testing.T) {
	for store, want := range map[consensus.StoreID]string{{2}: "new:2", {9}: "b:2"} {
		cfg := memberTwo(t)
		cfg.Listed = consensus.MemberList{Slot: 5, Members: []consensus.Member{{Node: 2, Store: store, Addresses: consensus.Addresses{Peer: "new:2"}}}}
		if got := new(serveFlags).ownChoices(cfg)[0].Peer; got != want {
			t.Errorf("with store %x listed, it listens at %s", store, got)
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
	for oldHost, isOwn := range map[string]bool{"127.0.0.1": true, "0.0.0.0": true, "::": true, "127.0.0.2": false, "no..where": false} {
		cfg := memberTwo(t)
		cfg.Credentials.Clients = new(credentials.Clients)
		cfg.Own = consensus.Addresses{Client: ln.Addr().String(), Peer: peer}
		err := (&serveFlags{Insecure: true}).checkMove(t.Context(), cfg, server.Addresses{Listen: net.JoinHostPort(oldHost, port)})
		if isOwn && err != nil || !isOwn && !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("from %s: %v", oldHost, err)
		}
	}
}
