package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"ticketing/internal/dial"
	"ticketing/internal/sleep"
	"ticketing/server"
)

const (
	// networkRetry is the pause between two looks at a name or an address that is missing.
	networkRetry = 500 * time.Millisecond
	// networkPatience is how long a missing name or address counts as merely late.
	networkPatience = time.Minute
)

// network is what the start of a server asks about its machine. Tests replace it.
type network struct {
	lookup func(ctx context.Context, host string) ([]net.IPAddr, error)
	has    func(net.IPAddr) bool // whether the address is one of this machine's
}

func realNetwork(names *dial.Names) network {
	lookup := func(ctx context.Context, host string) (addresses []net.IPAddr, err error) {
		ips, err := names.Lookup(ctx, host)
		for _, text := range ips {
			ip, zone, _ := strings.Cut(text, "%")
			addresses = append(addresses, net.IPAddr{IP: net.ParseIP(ip), Zone: zone})
		}
		return addresses, err
	}
	return network{lookup, canBind}
}

// canBind tries it, because an interface lists an IPv6 address before it may be used.
// Other errors are left to the real listener, which reports them with its port.
func canBind(ip net.IPAddr) bool {
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: ip.IP, Zone: ip.Zone})
	if err == nil {
		_ = ln.Close() // nothing was accepted
	}
	return !errors.Is(err, syscall.EADDRNOTAVAIL)
}

// resolve returns the IP address that a listener on address would get: like net.Listen,
// it prefers IPv4.
func (n network) resolve(ctx context.Context, address string) (net.IPAddr, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return net.IPAddr{IP: net.IPv4zero}, err
	}
	ips, err := n.lookup(ctx, host)
	if err != nil {
		return net.IPAddr{}, err
	}
	return ips[max(0, slices.IndexFunc(ips, func(ip net.IPAddr) bool { return ip.IP.To4() != nil }))], nil
}

// awaitAddresses returns once the server may and can listen on all its addresses, or with
// context.Canceled if it is stopped before that.
func (f *serveFlags) awaitAddresses(cfg *server.Config, n network, log *slog.Logger) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	return awaitNetwork(ctx, cfg.Member != nil, log, func() error {
		err := f.checkNetwork(ctx, cfg, n)
		if errors.As(err, new(lateError)) && f.askMembers(ctx, cfg, nil) { // the store may have been moved
			if err = f.place(cfg); err == nil {
				err = f.checkNetwork(ctx, cfg, n)
			}
		}
		return f.orSecondChoice(ctx, cfg, err)
	})
}

// lateError is a failure that may pass, because at boot the server can start before DNS
// answers, before its name is published, or before an interface has its address.
type lateError struct{ error }

// checkNetwork looks at the addresses once. A missing secret is reported before a
// missing address, because waiting would not help. The addresses also decide whether the server is local.
func (f *serveFlags) checkNetwork(ctx context.Context, cfg *server.Config, n network) error {
	var missing error
	loopback := map[string]bool{}
	for _, a := range addressFlags(cfg.Addresses) {
		if a.value == "" {
			continue
		}
		ip, err := n.resolve(ctx, a.value)
		if err != nil {
			return lateError{unresolved(a.flag, err)}
		}
		loopback[a.value] = ip.IP.IsLoopback()
		if missing == nil && !n.has(ip) {
			missing = lateError{fmt.Errorf("%s %s: this machine has no such address (%s); use one of its addresses, or 0.0.0.0 for all",
				a.flag, a.value, ip.String())}
		}
	}
	cfg.IsLocal = len(f.TrustedProxies) == 0 && !slices.Contains(slices.Collect(maps.Values(loopback)), false)
	if err := cmp.Or(f.checkClear(cfg.Addresses, loopback), f.checkReach(cfg.Addresses, cfg.Credentials, loopback)); err != nil {
		return err
	}
	return missing
}

// unresolved tells a name that does not exist, which is a usage error, from a DNS outage.
func unresolved(flag string, err error) error {
	var lookup *net.DNSError
	if errors.As(err, &lookup) && !lookup.IsNotFound {
		return fmt.Errorf("%s: %w: DNS is not available", flag, err)
	}
	return usage("%s: %w", flag, err)
}

// awaitNetwork repeats check while it returns a lateError. A member waits without limit,
// since its cluster needs it back. A standalone server gives up after networkPatience, so
// that a script with a mistyped address gets an exit code.
func awaitNetwork(ctx context.Context, member bool, log *slog.Logger, check func() error) error {
	var reported time.Time
	if member {
		log = log.With("hint", "if the member list has a wrong address for this member, start it with --peer N=ADDRESS, then use \"ticket member set\"")
	}
	for began := time.Now(); ; {
		var late lateError
		err := check()
		switch {
		case ctx.Err() != nil:
			return context.Canceled
		case !errors.As(err, &late):
			return err
		case !member && time.Since(began) >= networkPatience:
			return late.error
		case reported.IsZero():
			reported = time.Now()
			log.Warn("waiting for the network", "error", err)
		case time.Since(reported) >= networkPatience:
			reported = time.Now()
			log.Error("still waiting for the network: check this member's addresses", "error", err, "waited", time.Since(began).Round(time.Second))
		}
		if !sleep.For(ctx, networkRetry) {
			return context.Canceled
		}
	}
}
