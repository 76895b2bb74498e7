package server

import (
	"errors"
	"log/slog"
	"net/http"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
	"ticketing/internal/memberlist"
)

func TestAStoppedServerFreesItsPortsAndItsStore(t *testing.T) {
	cfg := onDisk(t)
	first := start(t, cfg)
	held := must(t)(first.connect().Ask(acquire(0, 600, 1, "k")))
	if code, body := first.post("/acquire?key=other"); code != http.StatusOK { // the gateway has goroutines too
		t.Fatalf("%d, %s", code, body)
	}
	first.mustStop()
	select {
	case <-first.Done():
	default:
		t.Error("Done is open after Stop")
	}
	if first.Ready(t.Context()) == nil {
		t.Error("a stopped server is ready")
	}

	cfg.Addresses = first.Addresses()
	if got := must(t)(start(t, cfg).connect().Ask(releaseFrame(held.Token, "k"))); got.Op != 'R' {
		t.Errorf("the release after the restart got %+v", got)
	}
}

func TestAFailedStartFreesItsPortsAndItsStore(t *testing.T) {
	other := start(t, inMemory())
	cfg := onDisk(t)
	earlier := start(t, cfg)
	earlier.mustStop()
	cfg.Addresses = Addresses{Listen: other.Addresses().Listen, HTTP: earlier.Addresses().HTTP}
	if _, err := Start(cfg); !errors.Is(err, syscall.EADDRINUSE) {
		t.Fatalf("got %v", err)
	}
	cfg.Addresses.Listen = "127.0.0.1:0"
	start(t, cfg)
}

func TestAServerLeavesItsProcessAlone(t *testing.T) {
	procs, log := runtime.GOMAXPROCS(0), slog.Default()
	cfg := onDisk(t)
	cfg.IOLoops = procs // ticketd would raise GOMAXPROCS above this
	start(t, cfg)
	if runtime.GOMAXPROCS(0) != procs || slog.Default() != log {
		t.Errorf("GOMAXPROCS went from %d to %d, or the default logger changed", procs, runtime.GOMAXPROCS(0))
	}
}

func TestTheStoreIsOnTheConfiguredFileSystem(t *testing.T) {
	cfg := onDisk(t)
	cfg.FS = vfs.NewMem()
	start(t, cfg).mustStop()
	inMemory, err1 := cfg.FS.List(cfg.DataDir)
	onDisk, err2 := os.ReadDir(cfg.DataDir)
	if err := errors.Join(err1, err2); err != nil || len(inMemory) == 0 || len(onDisk) > 0 {
		t.Errorf("in memory %v, on disk %v: %v", inMemory, onDisk, err)
	}
}

func TestStartRefusesAConfigThatCannotWork(t *testing.T) {
	for want, spoil := range map[string]func(*Config){
		"DefaultConfig":   func(c *Config) { *c = Config{} },
		"needs a store":   func(c *Config) { c.Member = new(memberlist.List) },
		"Credentials.TLS": func(c *Config) { c.Addresses.HTTPS = "127.0.0.1:0" },
		"too few tokens":  func(c *Config) { c.TokenFloor = TokenFloorMax + 1 },
	} {
		cfg := inMemory()
		spoil(&cfg)
		if _, err := Start(cfg); !errors.As(err, new(ConfigError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

func TestRedirectsNameTheMemberListsAddressesAndNotTheBoundOnes(t *testing.T) {
	cfg := DefaultConfig()
	cfg.Addresses = Addresses{Listen: "0.0.0.0:1", TLS: "0.0.0.0:2"}
	cfg.Member = &memberlist.List{Self: 1, Members: []consensus.Member{
		{Node: 1, Addresses: consensus.Addresses{Client: "a:7001", TLS: "a:7301"}},
		{Node: 2, Addresses: consensus.Addresses{Client: "b:7001", TLS: "b:7301"}},
	}}
	got, err := cfg.nodeConfig(consensus.Recovered{}, nil)
	if m, _ := got.Consensus.List.Member(2); err != nil || m.Client != "b:7001" || m.TLS != "b:7301" {
		t.Errorf("redirects to node 2 would name %+v, error %v", m.Addresses, err)
	}
}

func TestOnlyAServerWithAStoreTakesEarlySnapshots(t *testing.T) {
	member := &memberlist.List{Self: 1, Members: []consensus.Member{{Node: 1}}}
	for name, c := range map[string]struct {
		member *memberlist.List
		memory bool
		want   uint64
	}{
		"standalone on disk":   {nil, false, snapshotBytes},
		"member on disk":       {member, false, snapshotBytes},
		"standalone in memory": {nil, true, 0},
		"member in memory":     {member, true, snapshotBytesInMemory},
	} {
		cfg := DefaultConfig()
		cfg.Member, cfg.Memory = c.member, c.memory
		if got, err := cfg.nodeConfig(consensus.Recovered{}, nil); err != nil || got.Consensus.SnapshotBytes != c.want {
			t.Errorf("%s: a snapshot after %d bytes, want %d; error %v", name, got.Consensus.SnapshotBytes, c.want, err)
		}
	}
}
