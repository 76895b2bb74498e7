package testbed

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"

	"ticketing/test/kit/cluster"
)

// missingForLosses tries it out, once: the kernel need not have nftables.
var missingForLosses = sync.OnceValue(func() string {
	if lack := missingForNamespaces(); lack != "" {
		return lack
	}
	if _, err := exec.LookPath("nft"); err != nil {
		return "the program nft (Debian: apt-get install nftables)"
	}
	ns, err := newNamespaces(1)
	if err == nil {
		err = errors.Join(ns.LosePackets(1), ns.close())
	}
	if err != nil {
		return fmt.Sprintf("a kernel with nftables: %v", err)
	}
	return ""
})

// emptyLossChain creates the router's chain, or empties it. The router drops the packets,
// because a node would be told of those that its own namespace drops.
const emptyLossChain = `add table ip faults
add chain ip faults losses { type filter hook forward priority 0; }
flush chain ip faults losses
`

func (ns *namespaces) LosePackets(percent int, spared ...int) error {
	commands := emptyLossChain
	for _, n := range spared {
		commands += fmt.Sprintf("add rule ip faults losses ip saddr %s accept\n", ns.host(n))
		commands += fmt.Sprintf("add rule ip faults losses ip daddr %s accept\n", ns.host(n))
	}
	if percent > 0 {
		// A delayed packet passes the router twice, and must be at risk only once.
		commands += fmt.Sprintf(`add rule ip faults losses iifname "to*" numgen random mod 100 <= %d counter drop`, percent-1) // nft refuses "< 100"
	}
	_, err := ns.nft(commands)
	return err
}

func (ns *namespaces) LostPackets() (lost int64, err error) {
	rules, err := ns.nft("list ruleset")
	if _, count, found := strings.Cut(rules, "counter packets "); found {
		_, err = fmt.Sscan(count, &lost)
	}
	return lost, err
}

func (ns *namespaces) nft(commands string) (string, error) {
	return cluster.Run("ip", "netns", "exec", ns.router(), "nft", commands)
}
