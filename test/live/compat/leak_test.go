//go:build compat

package compat

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/internal/credentials/certtest"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// A Go client of release 1.2.0 that nobody closes keeps a connection to the leader and one to a
// follower, and dials the second again 100 ms after it is closed.
func TestLeakedClientsOfRelease120KeepNobodyOutAndEvictNobody(t *testing.T) {
	t.Parallel()
	maxConns, dir := need.Size(20, 200), t.TempDir()
	cert, key, ca, err := certtest.NewAuthority().Files(dir, certtest.Options{})
	require.NoError(t, err)
	rights := filepath.Join(dir, "rights")
	require.NoError(t, os.WriteFile(rights, fmt.Appendf(nil, "[leaker]\nsecrets = [%q]\nwrite = ['']\n[other]\nsecrets = ['other']\nwrite = ['']", secret), 0o600))
	c := cluster.ForTest(t, cluster.Options{
		Program: today.program(t, "ticketd"), Dir: dir, Nodes: 3, TLS: true, AdminSecret: "other", Env: []string{"TICKETD_IO_LOOPS=3"},
		Args: []string{"--tls-cert", cert, "--tls-key", key, "--rights-file", rights, "--cluster-secret-file", secretFile(t),
			"--max-conns", strconv.Itoa(maxConns), "--election-timeout=2s"},
	})
	require.NoError(t, c.StartAll())
	sum := func(metric string) (n int) {
		sample := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(metric) + ` (\d+)$`)
		for _, number := range c.Numbers() {
			if m := sample.FindSubmatch(get(t, c.HTTP(number), "/metrics", bearerHeader)); m != nil {
				value, _ := strconv.Atoi(string(m[1]))
				n += value
			}
		}
		return n
	}
	_, err = c.Leader(patiently(t))
	require.NoError(t, err)
	stopLeaking := leakClients(t, release120, 4*maxConns, c.AddrsTLS(), ca)
	const admitted = `ticketd_name_connections{name="leaker"}` // ticketd_connections also counts handshakes, which may yet fail
	require.Eventually(t, "all members to be full", func() bool { return sum(admitted) == 3*maxConns })
	stopLeaking()

	var dials atomic.Int64
	dialer := client.WithDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		dials.Add(1)
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	})
	var locks []*client.Lock
	for i := range 3 {
		other, err := client.New(c.AddrsTLS(), client.WithCAFile(ca), client.WithSecret([]byte("other")), dialer)
		require.NoError(t, err)
		t.Cleanup(other.Close)
		l, err := other.Acquire(patiently(t), fmt.Sprint(i), client.WithLease(10*time.Minute))
		require.NoError(t, err)
		locks = append(locks, l)
	}
	const refused = `ticketd_connections_refused_total{name="leaker"}`
	before := sum(refused)
	require.Eventually(t, "the leaked clients to dial again", func() bool { return sum(refused) > before+4*maxConns })
	for _, l := range locks {
		require.NoError(t, l.Release(patiently(t)))
	}
	leakers, others := sum(`ticketd_connections_evicted_total{name="leaker"}`), sum(`ticketd_connections_evicted_total{name="other"}`)
	if leakers == 0 || leakers > int(dials.Load()) || others > 0 {
		t.Errorf("%d leaked connections and %d others were evicted for %d dials", leakers, others, dials.Load())
	}
}

// leakClients starts a program that leaks at least count Go clients of a release, and more until stopLeaking
// is called. A fixed number would not do: on a busy machine some give up before they have connected, and
// those never dial again.
func leakClients(t *testing.T, v version, count int, addrs []string, ca string) (stopLeaking func()) {
	source, err := filepath.Abs("testdata/leak/main.go")
	require.NoError(t, err)
	program := filepath.Join(t.TempDir(), "leak")
	output(t, v.source(t), exec.Command("go", "build", "-buildvcs=false", "-trimpath", "-o", program, source))
	cmd := exec.Command(program, strconv.Itoa(count))
	cmd.Env = append(os.Environ(), "TICKET_ADDR="+strings.Join(addrs, ","), "TICKET_AUTH_TOKEN_FILE="+secretFile(t), "TICKET_TLS=1", "TICKET_TLS_CA="+ca)
	stdin, err := cmd.StdinPipe()
	require.NoError(t, err)
	p, err := cluster.Start(cmd, new(cluster.Log), func(line string) bool { return strings.HasPrefix(line, "leaked") })
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, p.Kill()) })
	return func() {
		require.NoError(t, stdin.Close())
		require.NoError(t, p.AwaitReady())
	}
}
