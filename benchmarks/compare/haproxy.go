package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/markdown"
)

// haproxyPage has the configuration, so that the benchmark measures what users are told to run.
const haproxyPage = "docs/PROXIES.md"

// haproxyConfig adapts the page's first block to this machine. The balancer listens on front, for lock clients and
// for HTTPS, and the three members have the addresses locks and https.
func haproxyConfig(page, caFile string, front, locks, https []string) (string, error) {
	blocks := markdown.Texts(page, "haproxy", "")
	if len(blocks) == 0 {
		return "", fmt.Errorf("%s no longer has a configuration for HAProxy", haproxyPage)
	}
	config := blocks[0]
	changes := [][2]string{
		{"user haproxy", ""}, {"group haproxy", ""}, {"/etc/ssl/ticketd-ca.crt", caFile},
		{"bind :5225", "bind " + front[0]}, {"bind :5280", "bind " + front[1]},
	}
	for i, host := range []string{"a", "b", "c"} {
		_, port, _ := net.SplitHostPort(https[i]) // the members share an IP address, so each is checked on a port of its own
		changes = append(changes, [2]string{host + ".example:5225", locks[i] + " port " + port}, [2]string{host + ".example:5280", https[i]})
	}
	for _, change := range changes {
		if !strings.Contains(config, change[0]) {
			return "", fmt.Errorf("HAProxy's configuration in %s no longer has %q", haproxyPage, change[0])
		}
		config = strings.ReplaceAll(config, change[0], change[1])
	}
	return config, nil
}

// startHAProxy returns the balancer's address for lock clients, once it has found that two members do not lead.
func (c *comparison) startHAProxy(locks, https []string) (_ *cluster.Process, addr string, err error) {
	front, err1 := freeAddrs(2)
	page, err2 := os.ReadFile(haproxyPage)
	if err := errors.Join(err1, err2); err != nil {
		return nil, "", err
	}
	config, err := haproxyConfig(string(page), c.tls.ca, front, locks, https)
	if err != nil {
		return nil, "", err
	}
	file := filepath.Join(c.scratch, "haproxy.cfg")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		return nil, "", err
	}
	balancer, err := cluster.Start(exec.Command("haproxy", "-db", "-f", file), &cluster.Log{}, func(line string) bool {
		return strings.Contains(line, "Server locks/") && strings.Contains(line, " 1 active ")
	})
	if err == nil {
		err = balancer.AwaitReady()
	}
	return balancer, front[0], err
}
