//go:build compat

package compat

import (
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/test/kit/require"
)

// tooOldToJoin is what a cluster on newer rules tells a machine of a release.
func tooOldToJoin(released version) string {
	return fmt.Sprintf("knows only rules up to %d: install the release that the other members run", released.Rules)
}

// An operator upgrades, goes back, upgrades again and switches. All the while, the release's own
// ticket holds one key and waits for it.
func TestFromRules4UnderLoad(t *testing.T) {
	fromEach(t, newestInCI(withRules4), func(t *testing.T, d *deployment, released version) {
		l := startLoad(d)
		handOver := holdAndWaitWithTicket(d, released)
		for _, v := range []version{today, released, today} {
			d.startAll(v.server(t))
			l.check()
			wantJobsUnsupported(l) // one that reached the log would stop the release
		}
		wantSwitchPending(d, released)
		upgrade(d)
		awaitRules(d, today.Rules)
		l.check()
		wantJobInTheWayOf(l, released)

		wantReleaseLeavesStoresAlone(d, released)
		if d.cluster != nil {
			wantReleaseCannotJoin(d, released)
		}
		l.check()
		handOver()
	})
}

// ticketFor is a command line of ticket that knows all nodes.
func (v version) ticketFor(d *deployment, args ...string) *exec.Cmd {
	addrs := d.addrs()
	cmd := v.ticket(d.t, d.leader().Server, args...)
	cmd.Env = append(cmd.Env, "TICKET_ADDR="+strings.Join(addrs, ","))
	return cmd
}

// holdAndWaitWithTicket has one command keep renewing a lock, and another wait for it. handOver checks that
// the first has had it all the time, and that the second gets it then.
func holdAndWaitWithTicket(d *deployment, v version) (handOver func()) {
	const key = "renewed"
	t := d.t
	awaitHolder := func() (lock listedLock) {
		require.Eventually(t, "a holder of "+key, func() (held bool) {
			lock, held = listed(d, key)
			return held
		})
		return lock
	}
	awaitWaiter := func() {
		require.Eventually(t, "a waiter for "+key, func() bool {
			return bytes.Contains(get(t, d.leader().HTTP, "/locks/waiters?key="+key), []byte("the waiter"))
		})
	}
	holder := v.ticketFor(d, "run", key, "--lease", "1m", "--", "cat")
	input := require.Value(holder.StdinPipe())
	holderResult := start(t, holder)
	token := awaitHolder().Token
	waiterResult := start(t, v.ticketFor(d, "run", key, "--wait", "1h", "--note", "the waiter", "--", "true"))
	awaitWaiter()
	return func() {
		awaitWaiter()
		if now := awaitHolder().Token; now != token {
			t.Errorf("%s is held with token %d, and was granted with %d", key, now, token)
		}
		require.NoError(t, input.Close())
		for who, r := range map[string]result{"holder": holderResult(), "waiter": waiterResult()} {
			if r.end != succeeded {
				t.Errorf("the %s: %s: %s", who, r.end, r.stderr)
			}
		}
	}
}

func wantJobsUnsupported(l *load) {
	l.t.Helper()
	require.Eventually(l.t, "a holder ID to be refused as unsupported", func() bool {
		receipt, err := l.c.AcquireAs(patiently(l.t), jobID, []string{"too-early"}, time.Hour)
		if err == nil {
			l.t.Fatalf("before the switch, a job has got %+v", receipt)
		}
		return errors.Is(err, client.ErrUnsupported)
	})
}

// wantJobInTheWayOf requires a release's ticket to take the job's lock for an ordinary one.
func wantJobInTheWayOf(l *load, released version) {
	l.t.Helper()
	key := l.job.Keys[0]
	for line, want := range map[string]string{"run " + key + " --wait 1s -- true": "exit status 75", "locks " + key: succeeded} {
		require.Eventually(l.t, "ticket "+line+" to name the job, and end with "+want, func() bool {
			r := run(l.t, released.ticketFor(l.deployment, strings.Fields(line)...))
			return r.end == want && strings.Contains(string(r.stdout)+string(r.stderr), jobID)
		})
	}
}

// wantReleaseLeavesStoresAlone starts the release on each store, once that has the snapshot which follows the switch.
func wantReleaseLeavesStoresAlone(d *deployment, released version) {
	t := d.t
	t.Helper()
	for _, n := range d.nodes {
		require.Eventually(t, "the snapshot after the switch", func() bool { return len(d.storedSnapshot(n)) > 0 })
		d.settle()
		n.stop(syscall.SIGTERM)
		before := n.readStore()
		r := run(t, n.serve(released.server(t)))
		if r.end != "exit status 1" || !namesVersion(r.stderr, today.Rules) {
			t.Fatalf("the release on the store of node %d: %s, want a refusal:\n%s", n.number, r.end, r.stderr)
		}
		t.Logf("the release says: %s", r.stderr)
		if !reflect.DeepEqual(n.readStore(), before) {
			t.Errorf("the release has changed the store of node %d", n.number)
		}
		n.start(n.command)
	}
}

func wantReleaseCannotJoin(d *deployment, released version) {
	t := d.t
	t.Helper()
	secret := d.nodes[0].flag("--cluster-secret-file")
	r := run(t, released.join(t, d.cluster.Machine(1).Peer, newMachine(t, d.cluster), secret))
	if r.end != "exit status 1" || !bytes.Contains(r.stderr, []byte(tooOldToJoin(released))) {
		t.Errorf("a join of the release: %s: %s", r.end, r.stderr)
	}
	awaitVoters(d, len(d.nodes)) // and no learner
}
