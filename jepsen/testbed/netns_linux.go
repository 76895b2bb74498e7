package testbed

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"

	"golang.org/x/sys/unix"

	"ticketing/test/kit/cluster"
)

// namespaces are network namespaces, one for each node, and one for a router that
// they are all linked to: a link between two nodes is cut by a rule of the
// router's. The addresses are out of 192.0.2.0/24, and nothing leads out.
type namespaces struct {
	name  string // what the names of all begin with
	nodes int
	made  []string

	mu     sync.Mutex
	cuts   map[[2]int]bool       // by who sends and who is sent to
	delays map[[2]int]*delayLine // the same
}

// netnsDir is where iproute2 keeps the namespaces that it names.
const netnsDir = "/run/netns"

// missingForNamespaces tries it out, once: root need not have the right.
var missingForNamespaces = sync.OnceValue(func() string {
	if os.Geteuid() != 0 {
		return "root, to create network namespaces"
	}
	if _, err := exec.LookPath("ip"); err != nil {
		return "the program ip (Debian: apt-get install iproute2)"
	}
	ns, err := newNamespaces(1)
	if err == nil {
		err = ns.close()
	}
	if err != nil {
		return fmt.Sprintf("permission to create network namespaces: %v", err)
	}
	return ""
})

func newNamespaces(nodes int) (links, error) {
	ns := &namespaces{name: namespacePrefix + rand.Text()[:4] + "-", nodes: nodes, cuts: map[[2]int]bool{}, delays: map[[2]int]*delayLine{}}
	if err := ns.make(); err != nil {
		return nil, errors.Join(fmt.Errorf("create network namespaces: %w", err), ns.close())
	}
	return ns, nil
}

func (ns *namespaces) router() string { return ns.name + "router" }

func (ns *namespaces) of(n int) string { return fmt.Sprint(ns.name, n) }

// Each node and the router have four addresses for themselves.
// host has three digits for every node, so that the addresses are in order as text too.
func (ns *namespaces) host(n int) string { return fmt.Sprintf("192.0.2.%d", 100+4*n+2) }

func (ns *namespaces) gateway(n int) string { return fmt.Sprintf("192.0.2.%d", 100+4*n+1) }

func (ns *namespaces) make() error {
	if err := ns.add(ns.router()); err != nil {
		return err
	}
	err := enter(ns.router(), func() error {
		return os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0)
	})
	for n := 1; n <= ns.nodes && err == nil; n++ {
		err = ns.link(n)
	}
	return err
}

func (ns *namespaces) add(name string) error {
	if err := ip("netns", "add", name); err != nil {
		return err
	}
	ns.made = append(ns.made, name)
	return ip("-n", name, "link", "set", "lo", "up")
}

// link makes a node's namespace and links it to the router.
func (ns *namespaces) link(n int) error {
	own, router := ns.of(n), ns.router()
	near, far := "node", fmt.Sprint("to", n)
	if err := ns.add(own); err != nil {
		return err
	}
	for _, args := range [][]string{
		{"-n", own, "link", "add", near, "type", "veth", "peer", "name", far, "netns", router},
		{"-n", own, "addr", "add", ns.host(n) + "/30", "dev", near},
		{"-n", router, "addr", "add", ns.gateway(n) + "/30", "dev", far},
		{"-n", own, "link", "set", near, "up"},
		{"-n", router, "link", "set", far, "up"},
		{"-n", own, "route", "add", "default", "via", ns.gateway(n)},
	} {
		if err := ip(args...); err != nil {
			return err
		}
	}
	return nil
}

func (ns *namespaces) proxyAddrs() []string { return nil }

func (ns *namespaces) begin(func(n int) string, identify) {}

func (ns *namespaces) hosts() (hosts []cluster.Host) {
	for n := 1; n <= ns.nodes; n++ {
		hosts = append(hosts, namespaceHost{ns.host(n), ns.of(n)})
	}
	return hosts
}

func (ns *namespaces) Cut(from, to int) error { return ns.rule("add", from, to, true) }

func (ns *namespaces) Heal(from, to int) error { return ns.rule("del", from, to, false) }

var errNoProxies = errors.New("this fault requires proxies between the nodes")

func (ns *namespaces) Reset(_, _ int) error { return errNoProxies }

func (ns *namespaces) Silence(_, _ int) error { return errNoProxies }

func (ns *namespaces) Masquerade(int, string) error { return errNoProxies }

func (ns *namespaces) Move(int, string) error { return errNoProxies }

func (ns *namespaces) Disturbed() (delayed, discarded, reset int64) { return 0, 0, 0 }

// rule lets the router drop what from sends to, or not any more. Each link has a
// priority for itself, before the ordinary rules.
func (ns *namespaces) rule(what string, from, to int, cut bool) error {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if ns.cuts[[2]int{from, to}] == cut {
		return nil
	}
	err := ip("-n", ns.router(), "rule", what, "from", ns.host(from), "to", ns.host(to), "pref", fmt.Sprint(10*from+to), "blackhole")
	if err == nil {
		ns.cuts[[2]int{from, to}] = cut
	}
	return err
}

func (ns *namespaces) close() error {
	var errs []error
	for _, line := range ns.delays {
		errs = append(errs, line.device.Close())
	}
	clear(ns.delays)
	for _, name := range ns.made {
		errs = append(errs, ip("netns", "delete", name))
	}
	ns.made = nil
	return errors.Join(errs...)
}

func ip(args ...string) error {
	_, err := cluster.Run("ip", args...)
	return err
}

// namespaceHost is a node's namespace.
type namespaceHost struct{ ip, name string }

func (h namespaceHost) IP() string { return h.ip }

func (h namespaceHost) Enter(f func() error) error { return enter(h.name, f) }

// enter calls f on a thread that is in a namespace meanwhile.
func enter(name string, f func() error) error {
	there, err := os.Open(filepath.Join(netnsDir, name))
	if err != nil {
		return err
	}
	defer there.Close()
	runtime.LockOSThread()
	back, err := os.Open(fmt.Sprintf("/proc/self/task/%d/ns/net", unix.Gettid()))
	if err != nil {
		runtime.UnlockOSThread()
		return err
	}
	defer back.Close()
	if err := unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err != nil {
		runtime.UnlockOSThread()
		return fmt.Errorf("enter namespace %s: %w", name, err)
	}
	err = f()
	if e := unix.Setns(int(back.Fd()), unix.CLONE_NEWNET); e != nil {
		panic(fmt.Sprintf("BUG: a thread can't leave namespace %s: %v", name, e))
	}
	runtime.UnlockOSThread()
	return err
}
