package procedures

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const page = "../../docs/MEMBERS.md"

// readBlocks returns the lines of each code block, by the heading above it. The title counts as "".
func readBlocks(t *testing.T) map[string][][]string {
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	blocks := map[string][][]string{}
	for i, section := range strings.Split(string(text), "\n## ") {
		heading, _, _ := strings.Cut(section, "\n")
		if i == 0 {
			heading = ""
		}
		for j, part := range strings.Split(section, "```") {
			if j%2 == 1 {
				blocks[heading] = append(blocks[heading], strings.Split(strings.TrimSpace(part), "\n")[1:])
			}
		}
	}
	return blocks
}

// reader follows the page.
type reader struct {
	*site
	blocks map[string][][]string
	// runsTicketd is the user who runs init, join and recover.
	runsTicketd string
	exports     string // the lines that have set up the operator's shell
	printed     string // by the commands so far
}

var prompt = regexp.MustCompile(`^(?:\$|([a-e](?:,[a-e])*)#) (.+)$`)

// follow carries out the lines of a block.
func (r *reader) follow(lines []string) {
	r.t.Helper()
	for _, line := range lines {
		r.t.Log(line)
		switch m := prompt.FindStringSubmatch(line); {
		case m == nil:
			r.act(line)
		case strings.HasPrefix(m[2], "export "):
			r.exports += m[2] + "\n"
		case m[1] == "":
			r.note(r.network.run(operator, "%s%s", r.exports, m[2]))
		default:
			for name := range strings.SplitSeq(m[1], ",") {
				r.note(r.onMachine(r.machine(name), m[2]))
			}
		}
	}
}

func (r *reader) note(output string) {
	r.t.Helper()
	if output != "" {
		r.t.Log(output)
		r.printed += output + "\n"
	}
}

// peerTLS is what the section on certificates adds, for the service and for ticketd join.
const peerTLS = "TICKETD_PEER_TLS_CERT=/etc/ticketd/cert.pem TICKETD_PEER_TLS_KEY=/etc/ticketd/key.pem TICKETD_PEER_TLS_CA=/etc/ticketd/ca.pem"

func (r *reader) onMachine(m *machine, command string) string {
	r.t.Helper()
	if !strings.HasPrefix(command, "ticketd ") {
		return m.run(root, "%s", command)
	}
	if r.authority != nil && strings.HasPrefix(command, "ticketd join") {
		command = peerTLS + " " + command
	}
	return m.run(r.runsTicketd, "%s", command)
}

// actions are the steps that the page gives in words. Each gets the hosts that its first group names.
var actions = []struct {
	words *regexp.Regexp
	do    func(r *reader, hosts []string)
}{
	{regexp.MustCompile(`^# Prepare (.+)\.$`), (*reader).prepare},
	{regexp.MustCompile(`^# Add (.+) to locks\.example\.$`), func(r *reader, hosts []string) { r.share(append(r.shared, hosts...)...) }},
	{regexp.MustCompile(`^# Take (.+) out of locks\.example\.$`), func(r *reader, hosts []string) {
		r.share(slices.DeleteFunc(r.shared, func(host string) bool { return slices.Contains(hosts, host) })...)
	}},
	{regexp.MustCompile(`^# (.+) ha(?:s|ve) failed for good\.$`), func(r *reader, hosts []string) {
		for _, host := range hosts {
			r.machine(host).run(root, "ip link set eth0 down") // so that no connection is closed in good order
			r.machine(host).destroy()
		}
	}},
	{regexp.MustCompile(`^# Give (.) the second address .\.new\.example\.$`), func(r *reader, hosts []string) {
		r.machine(hosts[0]).run(root, "ip address add %s/24 dev eth0", addressOf(hosts[0]+".new"))
	}},
	{regexp.MustCompile(`^# (.+) have lost their addresses, and are now (.\.new\.example(, | and |\.$))+`), func(r *reader, hosts []string) {
		for _, host := range hosts {
			r.machine(host).run(root, "ip address flush dev eth0; ip address add %s/24 dev eth0", addressOf(host+".new"))
		}
	}},
	{regexp.MustCompile(`^# Move /var/lib/ticketd from (. to .)\.$`), func(r *reader, hosts []string) {
		r.machine(hosts[0]).run(root, "tar -C /var/lib -cf $SITE/store.tar --remove-files ticketd")
		r.machine(hosts[1]).run(root, "tar -C /var/lib -xf $SITE/store.tar")
	}},
}

var betweenHosts = regexp.MustCompile(`, | and | to `)

func (r *reader) act(line string) {
	r.t.Helper()
	for _, action := range actions {
		if m := action.words.FindStringSubmatch(line); m != nil {
			action.do(r, betweenHosts.Split(m[1], -1))
			return
		}
	}
	r.t.Fatalf("the test cannot carry out %q", line)
}

func (r *reader) prepare(hosts []string) {
	for _, host := range hosts {
		for _, line := range r.blocks[prepareHeading][0] {
			r.machine(host).run(root, "%s", prompt.FindStringSubmatch(line)[2])
		}
		if r.authority != nil {
			r.machine(host).run(root, `printf '%%s\n' %s >>/etc/default/ticketd`, peerTLS)
		}
	}
}
