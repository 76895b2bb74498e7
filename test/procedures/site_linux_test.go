package procedures

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ticketing/internal/credentials/certtest"
	"ticketing/test/cluster"
	"ticketing/test/need"
)

const (
	sharedName   = "locks.example"
	nameServerIP = "192.0.2.254"
)

// site is the machines of one test, and their network.
type site struct {
	t   *testing.T
	dir string
	// network has the bridge and the name server. The clients and the operator's shell run there too.
	network  *machine
	machines map[string]*machine
	shared   []string // the hosts that sharedName leads to, such as "a" and "c.new"
	// authority signs the certificates of the members. It is nil without TLS.
	authority *certtest.Authority
}

// addressOf gives "a" 192.0.2.1, and "a.new" 192.0.2.101.
func addressOf(host string) string {
	n := int(host[0]-'a') + 1
	if strings.HasSuffix(host, ".new") {
		n += 100
	}
	return fmt.Sprint("192.0.2.", n)
}

func newSite(t *testing.T, withTLS bool) *site {
	need.Nightly(t)
	if os.Getuid() != 0 {
		need.Capability(t, "root, for namespaces with several users")
	}
	for _, program := range []string{"ip", "nsenter", "setpriv", "bash"} {
		need.Program(t, program)
	}
	dir, err := os.MkdirTemp("", "procedures") // other users cannot enter t.TempDir
	s := &site{t: t, dir: dir, machines: map[string]*machine{}}
	s.must(err)
	t.Cleanup(func() { s.showLogs(); s.must(os.RemoveAll(dir)) })
	s.must(os.Chmod(dir, 0o755))
	if withTLS {
		s.authority = certtest.NewAuthority()
	}
	s.layOutFiles()
	s.share()
	s.network = s.boot("network")
	s.network.run(root, "ip link add name switch type bridge; ip address add %s/24 dev switch; ip link set switch up; name-server", nameServerIP)
	return s
}

// layOutFiles writes what bootScript installs.
func (s *site) layOutFiles() {
	self, err := os.Executable()
	s.must(err)
	for to, from := range map[string]string{
		"programs/ticketd":                 cluster.Build(s.t, "ticketing/cmd/ticketd"),
		"programs/ticket":                  cluster.Build(s.t, "ticketing/cmd/ticket"),
		"programs/systemctl":               self,
		"programs/name-server":             self,
		"root/usr/libexec/ticketd-service": "../../deploy/systemd/ticketd-service",
		"root/etc/default/ticketd":         "../../deploy/systemd/ticketd.default",
	} {
		content, err := os.ReadFile(from)
		s.must(err)
		s.write(filepath.Join(s.dir, to), string(content), 0o755)
	}
	for name, text := range map[string]string{
		"passwd": fmt.Sprintf("root:x:0:0::/:\n%s:x:%d:%[2]d::/:\n%s:x:%d:%[4]d::/:\n", serviceUser, serviceID, operator, operatorID),
		"group":  fmt.Sprintf("root:x:0:\n%s:x:%d:%s\n%[3]s:x:%d:\n", serviceUser, serviceID, operator, operatorID),
		"hosts":  "127.0.0.1 localhost\n", "resolv.conf": "nameserver " + nameServerIP + "\n",
		"nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
	} {
		s.write(filepath.Join(s.dir, "root/etc", name), text, 0o644)
	}
	for _, name := range []string{"auth", "cluster", "admin"} {
		s.write(filepath.Join(s.dir, "root/etc/ticketd", name), "the-secret-that-is-called-"+name+"\n", 0o640)
	}
}

func (s *site) write(path, text string, mode os.FileMode) {
	s.t.Helper()
	s.must(os.MkdirAll(filepath.Dir(path), 0o755))
	s.must(os.WriteFile(path, []byte(text), mode))
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// machine returns the machine with that name, which is booted and plugged in when it is first needed.
func (s *site) machine(name string) *machine {
	if m := s.machines[name]; m != nil {
		return m
	}
	m := s.boot(name)
	s.machines[name] = m
	// Only this PID namespace knows both machines by their numbers.
	if out, err := exec.Command("nsenter", "--target", s.network.pid(), "--net",
		"ip", "link", "add", "name", "to-"+name, "master", "switch", "up", "type", "veth", "peer", "name", "eth0", "netns", m.pid()).CombinedOutput(); err != nil {
		s.t.Fatalf("%v: %s", err, out)
	}
	m.run(root, "ip address add %s/24 dev eth0; ip link set eth0 up", addressOf(name))
	if s.authority != nil {
		cert, key := s.authority.Issue(certtest.Options{Hosts: []string{name + ".example", name + ".new.example"}})
		for file, pem := range map[string][]byte{"cert": cert, "key": key, "ca": s.authority.PEM} {
			s.write(m.path("/etc/ticketd/"+file+".pem"), string(pem), 0o640)
		}
		m.run(root, "chgrp %s /etc/ticketd/*.pem", serviceUser)
	}
	return m
}

// share makes sharedName lead to these hosts.
func (s *site) share(hosts ...string) {
	s.shared = slices.Clone(hosts)
	s.write(filepath.Join(s.dir, "shared.next"), strings.Join(hosts, " "), 0o644)
	s.must(os.Rename(filepath.Join(s.dir, "shared.next"), filepath.Join(s.dir, "shared")))
}

func (s *site) showLogs() {
	logs, _ := filepath.Glob(filepath.Join(s.dir, "*.log"))
	for _, name := range logs {
		if text, _ := os.ReadFile(name); s.t.Failed() {
			s.t.Logf("%s ends with:\n%s", filepath.Base(name), text[max(0, len(text)-6000):])
		}
	}
}
