package procedures

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ticketing/test/need"
)

const (
	setupPage    = "../../docs/SETUP.md"
	securityPage = "../../docs/SECURITY.md"

	tenHeading     = "Ten commands"
	lookHeading    = "Look at the cluster"
	serviceHeading = "Run it as a service"
	renewHeading   = "Renew the certificates"
	addHeading     = "Add a host or a name"
	rotateHeading  = "Rotating secrets and certificates" // on securityPage
)

var usualPorts = []uint16{5225, 5226, 5280}

// A command for several machines counts once for each, and so does each part of a line that has several.
func TestTheSetupTakesTenCommands(t *testing.T) {
	blocks := readBlocks(t, setupPage)
	checkBlocks(t, blocks, map[string]int{tenHeading: 1, lookHeading: 1, serviceHeading: 1, renewHeading: 1, addHeading: 1})
	commands := 0
	for _, line := range blocks[tenHeading][0] {
		if m := prompt.FindStringSubmatch(line); m != nil {
			unquoted := quoted.ReplaceAllString(m[3], "")
			commands += (1 + strings.Count(m[1], ",")) * len(strings.FieldsFunc(unquoted, func(r rune) bool { return strings.ContainsRune(";&|", r) }))
		} else if !strings.HasPrefix(line, "# Copy ") {
			t.Errorf("%q is a step that is not counted", line)
		}
	}
	if commands > 10 {
		t.Errorf("the setup takes %d commands", commands)
	}
}

var quoted = regexp.MustCompile(`'[^']*'|"[^"]*"`)

// newSetup has machines with nothing but the programs, and a capture of all that passes between them.
func newSetup(t *testing.T) (*reader, *capture) {
	r := &reader{site: newSite(t, func(m *machine) { m.run(root, "rm -f /usr/bin/openssl") }), blocks: readBlocks(t, setupPage), runsTicketd: root}
	need.Program(t, "/usr/bin/curl")
	need.Program(t, "/usr/bin/python3")
	packages := r.network.run(root, `python3 -c 'import site; print(site.getsitepackages()[0])'`)
	r.must(os.CopyFS(r.network.path(packages+"/ticketlock"), os.DirFS("../../client/python/src/ticketlock")))
	r.share("a", "b", "c")
	return r, r.capture()
}

// clientLines is the number of the clients' commands, which end the first block.
const clientLines = 3

// expectService runs the commands of the clients. They use a new key each time.
func (r *reader) expectService() {
	r.t.Helper()
	block := r.blocks[tenHeading][0]
	key := fmt.Sprint("report", len(r.printed))
	before := len(r.printed)
	for _, line := range block[len(block)-clientLines:] {
		r.follow([]string{strings.ReplaceAll(line, "report", key)})
	}
	r.expectServed(r.printed[before:])
}

func (r *reader) expectServed(printed string) {
	r.t.Helper()
	if !strings.Contains(printed, "Python holds the lock") || !strings.Contains(printed, `"token"`) {
		r.t.Fatalf("Python and curl were not both served:\n%s", printed)
	}
}

const asAdmin = " --secrets-dir ticketd-secrets/a.example"

func (r *reader) expectNoClearText(c *capture) {
	r.t.Helper()
	secrets := strings.Fields(r.network.run(operator, "cat ticketd-secrets/ca/*-secret"))
	if used, inClear := c.finish(append(secrets, "report", "HTTP/1.")...); !slices.Equal(used, usualPorts) || len(inClear) > 0 {
		r.t.Errorf("the ports %v were used, and this went in clear: %v", used, inClear)
	}
	for name, m := range r.machines {
		// In the kernel's table, the state 0A is a listener. The ports are in hexadecimal.
		open := m.run(root, `cat /proc/net/tcp* | awk '$4 == "0A" {sub(/.*:/, "", $2); print $2}' | sort -u | xargs`)
		if want := fmt.Sprintf("%X %X %X", usualPorts[0], usualPorts[1], usualPorts[2]); open != want {
			r.t.Errorf("%s listens on %s, want %s", name, open, want)
		}
	}
}

// Nobody is root here. After the setup, the certificates, the CA and the members change.
func TestTheSetupServesPythonAndCurlWithNothingInClear(t *testing.T) {
	t.Parallel()
	r, c := newSetup(t)
	r.follow(r.blocks[tenHeading][0])
	r.expectServed(r.printed)
	r.await("ticket status"+asAdmin, "^OK.* 3 voters")
	r.follow(r.blocks[lookHeading][0])
	for _, leader := range []string{"2", "3"} { // so that clients are redirected, and calls are passed on
		r.follow([]string{"$ ticket member lead " + leader + asAdmin})
		r.expectService()
	}
	r.follow(r.blocks[renewHeading][0])
	r.expectService()
	oldCA := r.network.run(operator, "cat ticketd-secrets/clients/ca.crt")
	for _, line := range readBlocks(t, securityPage)[rotateHeading][1] {
		r.follow([]string{line})
		r.follow([]string{"$ ticket run probe -- true"})
	}
	if strings.Contains(r.network.run(operator, "cat ticketd-secrets/clients/ca.crt"), oldCA) {
		t.Error("the clients still trust the old CA")
	}
	r.follow(r.blocks[addHeading][0])
	r.await("ticket status"+asAdmin, "^Node 4 is a spare")
	r.expectService()
	r.expectNoClearText(c)
}

// After every line, Python, curl and ticket are served with the folders that the operator has just then.
func TestEachSecretIsRotatedWithoutLockingAnybodyOut(t *testing.T) {
	for _, secret := range []string{"client-secret", "admin-secret", "cluster-secret"} {
		t.Run(secret, func(t *testing.T) {
			t.Parallel()
			r, _ := newSetup(t)
			r.follow(r.blocks[tenHeading][0])
			r.await("ticket status"+asAdmin, "^OK.* 3 voters")
			old := r.network.run(operator, "cat ticketd-secrets/ca/%s", secret)
			r.changes = strings.NewReplacer("ca/client-secret", "ca/"+secret)
			for _, line := range readBlocks(t, securityPage)[rotateHeading][0] {
				r.follow([]string{line})
				r.expectService()
				r.follow([]string{"$ ticket status" + asAdmin})
			}
			if strings.Contains(r.printed, "outage") || strings.Contains(r.network.run(operator, "cat ticketd-secrets/*/%s", secret), old) {
				t.Errorf("a step is missing:\n%s", r.printed)
			}
		})
	}
}

func TestTheSetupAsAService(t *testing.T) {
	t.Parallel()
	r, c := newSetup(t)
	r.follow(r.blocks[tenHeading][0][:1])
	r.follow(r.blocks[serviceHeading][0])
	r.expectService()
	r.await("ticket status"+asAdmin, "^OK.* 3 voters")
	r.expectNoClearText(c)
}

// Until c's name is published, the others reach it only at the address from which it connects, so it gets no vote.
func TestAMemberWhoseNameIsPublishedLateGetsItsVote(t *testing.T) {
	t.Parallel()
	r, _ := newSetup(t)
	r.publish("c.example")
	r.machine("c").run(root, "echo %s c.example >>/etc/hosts", addressOf("c"))
	block := r.blocks[tenHeading][0]
	r.follow(block[:len(block)-clientLines])
	r.awaitLog("a", "node=3 address="+addressOf("c")+":5226", 1)
	r.publish("c.example", "c")
	r.await("ticket status"+asAdmin, "^OK.* 3 voters")
}

// The same secrets without TLS, to show that the capture notices clear text on each port.
func TestTheCaptureFindsClearText(t *testing.T) {
	t.Parallel()
	r, c := newSetup(t)
	r.follow(r.blocks[tenHeading][0][:2])
	const serve = "ticketd serve --cluster prod --data-dir data --cluster-secret-file a.example/cluster-secret " +
		"--auth-token-file a.example/client-secret --admin-token-file a.example/admin-secret"
	r.follow([]string{
		"a$ ticketd init --cluster prod --address a.example --data-dir data",
		"a$ " + serve,
		"b$ ticketd join a.example --address b.example --data-dir data --cluster-secret-file b.example/cluster-secret",
		"$ ticket acquire report --addr a.example:5225 --auth-token-file ticketd-secrets/clients/client-secret",
		"$ curl -fsS a.example:5280/healthz",
	})
	if _, inClear := c.finish(); !slices.Equal(slices.Sorted(maps.Keys(inClear)), usualPorts) {
		t.Errorf("in clear: %v", inClear)
	}
}
