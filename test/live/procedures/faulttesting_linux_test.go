package procedures

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/markdown"
	"ticketing/test/kit/need"
)

const (
	faultsPage = "../../../docs/FAULT-TESTING.md"

	toolsHeading    = "Install the tools"
	faultsHeading   = "Run the test"
	workloadHeading = "Add your own workload"

	faultScript = "/usr/share/ticketd-tools/remote-faults.sh"
)

func TestEveryCommandOfTheFaultsPageIsFollowed(t *testing.T) {
	checkBlocks(t, commandBlocks(t, faultsPage), map[string]int{toolsHeading: 1, faultsHeading: 1, workloadHeading: 1})
}

// newFaultSite has what the page asks for, except for the cluster, and has followed it up to the first run.
func newFaultSite(t *testing.T) *reader {
	seed := fmt.Sprint("TICKETJEPSEN_SEED=", need.Seed(t))
	r := &reader{site: newSite(t, func(m *machine) { m.env = []string{seed} }), blocks: readBlocks(t, setupPage), runsTicketd: root}
	for _, program := range []string{"/usr/bin/ssh", "/usr/sbin/dropbear", "/usr/sbin/nft", "ss"} {
		need.Program(t, program)
	}
	r.installPython()
	r.share(memberHosts...)
	r.allowSSH()
	r.installTools(commandBlocks(t, faultsPage)[toolsHeading][0])
	return r
}

// allowSSH lets the operator log in as root on each member. The server is Dropbear,
// because Debian's package of OpenSSH would start a service on the computer that runs the tests.
func (r *reader) allowSSH() {
	const ownHomes = `sed -i -E 's,^([a-z]+)(:.*):/:$,\1\2:/run/home/\1:/bin/sh,' /etc/passwd`
	r.network.run(root, ownHomes)
	key := r.network.run(operator, `mkdir -m 700 .ssh; printf 'StrictHostKeyChecking accept-new\nLogLevel error\n' >.ssh/config
		ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519; cat .ssh/id_ed25519.pub`)
	for _, host := range memberHosts {
		r.machine(host).run(root, `%s; mkdir -m 700 .ssh; echo '%s' >.ssh/authorized_keys
			dropbearkey -t ed25519 -f host-key; dropbear -e -s -r "$PWD/host-key" -P /run/dropbear.pid`, ownHomes, key)
	}
}

func (r *reader) startAsService() {
	r.follow(r.blocks[startHeading][0][:1])
	r.follow(withShortWait(r.blocks[serviceHeading][0]))
	r.follow(r.blocks[healthHeading][0])
}

// expectPass follows lines that end with a run, and returns its output. Each of the kinds must have had an effect.
func (r *reader) expectPass(lines []string, kinds ...string) string {
	r.t.Helper()
	before := len(r.printed)
	r.follow(lines)
	printed := r.printed[before:]
	for _, kind := range kinds {
		if !regexp.MustCompile(`(?m)^ +\d.* script .*: ` + kind + ` [abc]\.example, the leader: \w`).MatchString(printed) {
			r.t.Errorf("the fault %s had no effect on the leader", kind)
		}
	}
	if !strings.HasSuffix(printed, "\nok\n") {
		r.t.Error("the last line is not ok")
	}
	r.expectHealed()
	return printed
}

// brokenMembers returns those whose server does not run, is stopped, or has packets dropped.
func (r *reader) brokenMembers() (hosts []string) {
	const isWhole = `pid=$(ss -Hltnp 'sport = :5225' | grep -o 'pid=[0-9]*'); grep '^State:.[^T]' /proc/${pid#pid=}/status; [ -z "$(nft list ruleset)" ]`
	for _, host := range memberHosts {
		if _, err := r.machine(host).try(root, isWhole); err != nil {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

func (r *reader) expectHealed() {
	r.t.Helper()
	if hosts := r.brokenMembers(); hosts != nil {
		r.t.Fatalf("%v are not healed", hosts)
	}
	r.follow(r.blocks[healthHeading][0])
}

func TestTheFaultsPage(t *testing.T) {
	t.Parallel()
	r := newFaultSite(t)
	r.startAsService()
	commands := commandBlocks(t, faultsPage)
	printed := r.expectPass(commands[faultsHeading][0], "kill", "pause", "cut")
	r.network.run(operator, "grep -q 'pause [abc].example, the leader' first-run/report.html")

	page, err := os.ReadFile(faultsPage)
	r.must(err)
	shown := regexp.MustCompile(`(?m)^[a-z ]+: ok$`).FindAllString(strings.Join(markdown.Texts(string(page), "text", ""), ""), -1)
	if got := regexp.MustCompile(`(?m)^[a-z ]+: ok$`).FindAllString(printed, -1); !slices.Equal(got, shown) {
		t.Errorf("the page shows the checks %q, and the run has %q", shown, got)
	}

	r.expectPass(commands[workloadHeading][0], "cut")
	r.network.run(operator, `grep -q '"outcome":"R","workload":"library_workload.py"' second-run/ops.jsonl`)
}

// This follows what the page says in words: the members run in memory, from a shell, and have a rights file.
// The operator has only the clients' directory, and a secret for one prefix.
func TestFaultsInMemoryWithRightsAndAShortMaxLease(t *testing.T) {
	t.Parallel()
	r := newFaultSite(t)
	const secret = "the-secret-of-the-staging-team"
	setup := rewritten(r.blocks[startHeading][0], "--grant-after 1m --data-dir data", "--memory --max-lease 5s --rights-file rights.toml")
	r.follow(setup[:len(setup)-1])
	for _, host := range memberHosts {
		r.machine(host).run(operator, `umask 077; printf '%%s\n' [others] "secrets = ['$(cat secrets/client-secret)']" `+
			`[staging] 'secrets = ["%s"]' 'write = ["staging/"]' 'max_keys = 1000' >rights.toml`, secret)
	}
	r.follow(setup[len(setup)-1:])
	r.await("ticket status"+asAdmin, "^(OK|DEGRADED)")
	serve := strings.TrimPrefix(setup[len(setup)-1], "a,b,c$ ")
	r.follow([]string{
		"$ umask 077; echo " + secret + " >secret",
		"$ export TICKET_SECRETS_DIR=ticketd-secrets/clients TICKET_AUTH_TOKEN_FILE=secret",
		"$ export FAULT_START='cd " + operatorHome + " && setsid -f setpriv --reuid operator --regid operator --init-groups " + serve + " >>ticketd.log 2>&1'",
	})
	allKinds := rewritten(commandBlocks(t, faultsPage)[workloadHeading][0], "FAULT_KINDS=cut ", "", "--for 30s", "--for 90s")
	if printed := r.expectPass(allKinds, "kill", "pause", "cut"); !strings.Contains(printed, "losses: ok") {
		t.Error("the run did not know that the cluster is in memory")
	}
	r.network.run(operator, `! grep -v -e '"key":"staging/jepsen-' -e '"set":\["staging/jepsen-' -e '"kind":"ask-time"' second-run/ops.jsonl`)
	r.expectPass([]string{"$ ticketjepsen --attach locks.example --for 24s --faults client,client-pause --out third-run"})
}

func TestAClusterWithAFirewallBetweenTwoMembersGetsNoVerdict(t *testing.T) {
	t.Parallel()
	r := newFaultSite(t)
	r.startAsService()
	r.network.run(operator, "ticket member lead a.example%s", asAdmin)
	r.machine("b").run(root, `nft 'table ip firewall { chain incoming { type filter hook input priority 0; ip saddr c.example drop; }; }'`)
	r.await("ticket status"+asAdmin, "do not reach each other")
	out, err := r.network.try(operator, "ticketjepsen --attach locks.example --faults script --fault-script "+faultScript+asAdmin)
	if err == nil || !strings.Contains(out, "do not reach each other") || !strings.Contains(out, "no verdict") {
		t.Errorf("got %v and %q", err, out)
	}
}

// callScript is the command with which a run would call the script. Node 1 counts as the leader.
func callScript(settings, verb string) string {
	return fmt.Sprintf("%s JEPSEN_OUT=. JEPSEN_LEADER=1 JEPSEN_ADDRS=a.example:5225,b.example:5225,c.example:5225 "+
		"JEPSEN_PEER_ADDRS=a.example:5226,b.example:5226,c.example:5226 %s %s", settings, faultScript, verb)
}

func (r *reader) expectBroken(hosts ...string) {
	r.t.Helper()
	if got := r.brokenMembers(); !slices.Equal(got, hosts) {
		r.t.Fatalf("%v are broken, want %v", got, hosts)
	}
}

func TestACutHitsNoSecondMemberOnTheSameMachine(t *testing.T) {
	t.Parallel()
	r := newFaultSite(t)
	r.startAsService()
	// A standalone server stands in for a member that has other ports.
	r.machine("a").run(root, `setsid -f ticketd serve --memory --max-lease 2s --listen 127.0.0.1:6226 --http 127.0.0.1:6280 >second.log 2>&1
		timeout 60 sh -c 'until ss -Hltn "sport = :6226" | grep .; do sleep 0.1; done'`)
	cut := strings.Replace(callScript("FAULT_KINDS=cut", "inject 1"), "b.example:5226", "a.example:6226", 1)
	if out, err := r.network.try(operator, cut); err == nil || !strings.Contains(out, "a machine of its own") {
		t.Errorf("got %v and %q", err, out)
	}
	r.expectBroken()

	r.network.run(operator, "%s", callScript("FAULT_KINDS=cut", "inject 1"))
	r.expectBroken("a")
}

func TestNoFaultOutlastsItsRun(t *testing.T) {
	t.Parallel()
	r := newFaultSite(t)
	r.startAsService()

	for settings, want := range map[string]string{
		"FAULT_KINDS=flood":            "FAULT_KINDS must be",
		"FAULT_TIMEOUT=soon":           "FAULT_TIMEOUT must be",
		"FAULT_SHELL=ssh":              "must contain {}",
		"FAULT_SHELL='ssh {}.none sh'": "could not inject",
	} {
		if out, err := r.network.try(operator, callScript(settings, "inject 9")); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: got %v and %q, want %q", settings, err, out, want)
		}
	}
	// A member that the script could not start again is not killed.
	r.machine("a").run(root, "mv %s %[1]s.away", pidFile)
	if out, err := r.network.try(operator, callScript("", "inject 1")); err == nil || !strings.Contains(out, "set FAULT_START") {
		t.Errorf("a member that is no service: got %v and %q", err, out)
	}
	r.machine("a").run(root, "mv %s.away %[1]s", pidFile)
	r.network.run(operator, "%s", callScript("", "heal 1"))
	r.expectBroken()

	// The second fault of a kind hits a follower.
	r.network.run(operator, "%s", callScript("", "inject 5"))
	r.expectBroken("b")
	r.network.run(operator, "%s", callScript("", "heal 5"))
	r.expectHealed()

	// Nobody calls heal, as after a SIGKILL of the run.
	for _, kind := range []string{"kill", "pause", "cut"} {
		r.network.run(operator, "%s", callScript("FAULT_TIMEOUT=5 FAULT_KINDS="+kind, "inject 1"))
		r.expectBroken("a")
		r.network.run(operator, "read -r _ _ _ name <remote-fault-1; ssh root@a.example \"while [ -d /tmp/$name ]; do sleep 0.1; done\"")
		r.expectHealed()
	}

	// The run is interrupted in a fault, and its output has no reader any more. The machines' timers are too slow to help.
	for signal, kind := range map[string]string{"INT": "cut", "TERM": "kill", "HUP": "pause"} {
		r.network.run(operator, `set -m; rm -rf run
			FAULT_KINDS=%s ticketjepsen --attach locks.example %s --clients 4 --faults script --fault-script %s --out run > >(head -n 1) 2>&1 &
			until grep -s '^fault: ' run/fault-script.log; do kill -0 $!; sleep 0.05; done
			kill -%s $!; wait $! || [ $? = 2 ]`, kind, asAdmin, faultScript, signal)
		r.expectHealed()
	}
}
