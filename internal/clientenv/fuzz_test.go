package clientenv

import (
	"net"
	"slices"
	"strings"
	"testing"
)

// FuzzAddrs: a list is refused with the name of its source, or has only addresses that the user
// wrote, each once and in a form that a dialler takes.
func FuzzAddrs(f *testing.F) {
	for _, list := range []string{DefaultAddr, "a:1, b:2,,a:1\r", "\ufeff[::1]:5225 [fe80::1%eth0]:1", ":5225", "a:0", "http://a:1", "a:1;b:1"} {
		f.Add(list)
	}
	f.Fuzz(func(t *testing.T, list string) {
		addrs, err := Addrs("TICKET_ADDR", strings.Split(Clean(list), ","))
		if err != nil {
			if !strings.HasPrefix(err.Error(), "TICKET_ADDR ") || addrs != nil {
				t.Errorf("%q gives %q, %v", list, addrs, err)
			}
			return
		}
		for i, addr := range addrs {
			if _, port, err := net.SplitHostPort(addr); err != nil || port == "" || slices.Index(addrs, addr) != i || !strings.Contains(list, addr) {
				t.Errorf("%q gives %q", list, addrs)
			}
		}
		if again, err := Addrs("TICKET_ADDR", addrs); len(addrs) == 0 || !slices.Equal(again, addrs) {
			t.Errorf("%q gives %q, and that gives %q, %v", list, addrs, again, err)
		}
	})
}
