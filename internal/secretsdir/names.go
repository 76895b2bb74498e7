package secretsdir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"ticketing/internal/clientenv"
	"ticketing/internal/memberaddr"
)

// Name is a DNS name or an IP address for a certificate. The port and the final dot matter only if clients dial the name.
type Name struct {
	Host string `json:"name"`
	Port string `json:"port,omitempty"`
	// Absolute says that the name was given with a final dot, which keeps resolvers from trying their search domains.
	Absolute bool `json:"absolute,omitempty"`
}

// ParseName reads NAME or NAME:PORT. A DNS name may begin with "*.", and end with a dot.
func ParseName(text string) (Name, error) {
	n := Name{Host: text}
	if host, port, err := net.SplitHostPort(text); err == nil {
		if err := memberaddr.CheckOne(text); err != nil {
			return Name{}, err
		}
		n = Name{Host: host, Port: port}
	} else if len(text) > 2 && text[0] == '[' && text[len(text)-1] == ']' {
		n.Host = text[1 : len(text)-1]
	}
	if ip, err := netip.ParseAddr(n.Host); err == nil {
		if ip.IsUnspecified() || ip.Zone() != "" {
			return Name{}, fmt.Errorf("%q is not an address that others can dial", text)
		}
		n.Host = ip.Unmap().String()
		return n, nil
	}
	if n.Host, n.Absolute = strings.CutSuffix(n.Host, "."); !isDNSName(strings.TrimPrefix(n.Host, "*.")) {
		return Name{}, fmt.Errorf("%q is neither a host name nor an IP address", text)
	}
	n.Host = strings.ToLower(n.Host)
	return n, nil
}

// The limits of DNS.
const (
	nameMaxBytes  = 253
	labelMaxBytes = 63
)

func isDNSName(name string) bool {
	badLabel := func(label string) bool { return label == "" || len(label) > labelMaxBytes }
	return memberaddr.IsHostName(name) && len(name) <= nameMaxBytes && !slices.ContainsFunc(strings.Split(name, "."), badLabel)
}

func (n Name) address() string {
	host := n.Host
	if n.Absolute {
		host += "."
	}
	return net.JoinHostPort(host, cmp.Or(n.Port, memberaddr.ClientPort))
}

// Host is the names of one server. The first names its folder.
type Host []Name

// ParseHost reads names that are separated by commas.
func ParseHost(text string) (h Host, err error) {
	for field := range strings.SplitSeq(text, ",") {
		n, err := ParseName(field)
		if err != nil {
			return nil, err
		}
		h = addNames(h, n)
	}
	return h, nil
}

func (h Host) folder() string { return h[0].Host }

// addNames appends the names that list lacks. For the others, it takes over a port or a final dot that is given.
func addNames(list []Name, names ...Name) []Name {
	for _, n := range names {
		if i := slices.IndexFunc(list, n.sameHost); i >= 0 {
			list[i].Port = cmp.Or(n.Port, list[i].Port)
			list[i].Absolute = n.Absolute || list[i].Absolute
		} else {
			list = append(list, n)
		}
	}
	return list
}

func (n Name) sameHost(other Name) bool { return n.Host == other.Host }

// roster is all names that have been given so far. It is kept beside the CA, so that a later run
// need not repeat them, and does not depend on folders that may have been moved to their machines.
type roster struct {
	Hosts  []Host `json:"hosts"`
	Shared []Name `json:"shared"` // in every certificate
}

// apply makes the changes that r asks for.
func (l *roster) apply(r *Request) error {
	for _, n := range r.Remove {
		if !l.remove(n) {
			return fmt.Errorf("--remove %s: no host or name is called that", n.Host)
		}
	}
	for _, h := range r.Hosts {
		if i := slices.IndexFunc(l.Hosts, h.sameFolder); i >= 0 {
			l.Hosts[i] = addNames(l.Hosts[i], h...)
		} else if r.Renew {
			return fmt.Errorf("there is no host %s to renew; to add it, leave out --renew", h.folder())
		} else {
			l.Hosts = append(l.Hosts, slices.Clone(h))
		}
	}
	l.Shared = addNames(l.Shared, r.Shared...)
	return l.check()
}

func (h Host) sameFolder(other Host) bool { return h.folder() == other.folder() }

// remove drops the host whose first name is n, and n from all other lists.
func (l *roster) remove(n Name) (found bool) {
	matches := func(other Name) bool {
		found = found || n.sameHost(other)
		return n.sameHost(other)
	}
	l.Hosts = slices.DeleteFunc(l.Hosts, func(h Host) bool { return matches(h[0]) })
	for i := range l.Hosts {
		l.Hosts[i] = slices.DeleteFunc(l.Hosts[i], matches)
	}
	l.Shared = slices.DeleteFunc(l.Shared, matches)
	return found
}

// check also guards against a file that was edited, since names become paths.
func (l *roster) check() error {
	if len(l.Hosts) == 0 {
		return errors.New("name at least one host")
	}
	all := slices.Clone(l.Shared)
	for _, h := range l.Hosts {
		switch {
		case len(h) == 0:
			return errors.New("a host has no name")
		case h.folder() == authorityFolder || h.folder() == ClientsFolder:
			return fmt.Errorf("%q is the name of another directory: put another name of that host first, as in NAME,%[1]s", h.folder())
		case strings.HasPrefix(h.folder(), "*"):
			return fmt.Errorf("%q cannot be the first name of a host, since it names the directory", h.folder())
		}
		all = append(all, h...)
	}
	if len(l.Shared) > 0 && strings.HasPrefix(l.Shared[0].Host, "*") {
		return fmt.Errorf("%q cannot be the first --name, since clients dial that", l.Shared[0].Host)
	}
	for _, n := range all {
		if parsed, err := ParseName(n.Host); err != nil || parsed.Host != n.Host {
			return fmt.Errorf("%q is neither a host name in lower case nor an IP address", n.Host)
		}
	}
	return nil
}

// addresses returns what clients dial. One name for all members saves them new settings when those change.
func (l *roster) addresses() (list []string) {
	if len(l.Shared) > 0 {
		return []string{l.Shared[0].address()}
	}
	for _, h := range l.Hosts {
		list = append(list, h[0].address())
	}
	return list
}

func (l *roster) hosts() (list []string) {
	for _, h := range l.Hosts {
		list = append(list, h.folder())
	}
	return list
}

// Hosts returns the servers for which folders were made together with dir, the folder of one of them. If dir does not
// list them, it returns the hosts that clients dial, and nil if it lacks those too.
func Hosts(dir string) (hosts []string, err error) {
	if list, err := clientenv.ReadList(filepath.Join(dir, hostsFile)); !errors.Is(err, fs.ErrNotExist) {
		return list, err
	}
	addrs, err := clientenv.ReadList(filepath.Join(dir, clientenv.AddressesFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, addr := range addrs {
		host, _, _ := net.SplitHostPort(addr)
		hosts = append(hosts, cmp.Or(host, addr))
	}
	return hosts, err
}

// loopback is in every certificate, for health checks, tunnels and published container ports.
var loopback = []Name{{Host: "localhost"}, {Host: "127.0.0.1"}, {Host: "::1"}}

// certified returns the names in the certificate of h.
func (l *roster) certified(h Host) (names []string) {
	for _, n := range addNames(nil, slices.Concat(h, l.Shared, loopback)...) {
		names = append(names, n.Host)
	}
	return names
}
