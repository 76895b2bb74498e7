//go:build benchparts

package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
)

// The parts overload their servers on purpose, so this test needs the machine to itself. Beside
// other tests etcd lets requests time out. make bench-parts runs it.
func TestThePartsWithRealServers(t *testing.T) {
	need.Program(t, "redis-server")
	bin := t.TempDir()
	_, err1 := output("go", "build", "-o", bin, "../../cmd/ticketd", "../../cmd/ticketbench",
		"../httpserver", "../clients/go/httpload", "../clients/go/ours", "../clients/go/fleet")
	_, err2 := output("go", "build", "-C", "../etcdserver", "-o", filepath.Join(bin, "etcdserver"), ".")
	_, err3 := output("go", "build", "-C", "../clients/go/rivals", "-o", bin, "./...")
	asBaseline := func(program string) error { return os.Symlink(program, filepath.Join(bin, program+"-baseline")) }
	if err := errors.Join(err1, err2, err3, asBaseline("ours"), asBaseline("fleet")); err != nil {
		t.Fatal(err)
	}
	t.Setenv("REDIS_SERVERS", "redis-server")
	t.Setenv("BASELINE", filepath.Join(bin, "ticketd"))
	threaded := 0 // variants of three Redis
	if triesIOThreads() {
		threaded = 1
	}
	for name, want := range map[string]int{
		"memory": 9, "disk": 9, "three": 6, "tls": 8, "failover": 2, "expiry": 1, "sizing": 7, "cpu-tls": 2, "http": 2,
		headline: 34 + 9*threaded, equalDisk: 6 + threaded, fastExt4: 4, rivalsGo: 9, rivalsDistant: 4, "fleet-go": 1, "handshakes": 3, "holders": 3,
	} {
		t.Run(name, func(t *testing.T) {
			if name == fastExt4 {
				need.Capability(t, cluster.DiskMissing())
			}
			var records results
			var err error
			// A server that the part overloads may finish no pair in a short run, which is then omitted.
			for length := 150 * time.Millisecond; err == nil && len(records) < want && length < time.Minute; length *= 4 {
				records, err = tryPart(t, bin, name, length)
			}
			if err != nil || len(records) != want {
				t.Fatalf("%d records, error %v", len(records), err)
			}
			for _, r := range records {
				checkRecord(t, r)
			}
			generated(t, writeReport, records, "")
		})
	}
}

func checkRecord(t *testing.T, r record) {
	t.Helper()
	complete := len(r.Runs) == 1 && r.P50 <= r.Max && r.P50 > 0 && r.PairsPerSec > 0
	switch r.Load {
	case callers(64).name: // a library measures no latency
		complete = r.PairsPerSec > 0
	case "failover", "expiry":
		complete = strings.Contains(figures(r.Trial), "p50_ms")
	}
	if name, ok := map[string]string{"fleet-go": "kill.handshakes", "handshakes": "resumed_us", "holders": "leader_us"}[r.Part]; ok {
		_, complete = r.figure(name)
	}
	if r.Part == rivalsGo || r.Part == equalDisk || r.Part == fastExt4 || r.Part == headline && r.Load != mostInFlight {
		complete = r.PairsPerSec > 0 && r.AcquireP50 > 0 && r.LeaderCPU > 0
	}
	if r.Part == rivalsDistant {
		// An acquire that takes less than its round trips has gone past a proxy, or has not waited for a replica.
		least := 2 * distantRoundTrip
		if r.Target == "redis" {
			least = distantRoundTrip
		}
		complete = r.AcquireP50 >= float64(least.Microseconds())
	}
	if r.Part == "sizing" || r.Part == "cpu-tls" {
		complete = r.Trial["resident_bytes_each"] != nil || r.Trial["ratio"] != nil
	}
	if !complete || r.Go == "" || r.FsyncUS <= 0 || r.Command == "" {
		t.Errorf("got %+v", r)
	}
}
