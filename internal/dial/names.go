package dial

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// lookupPatience is how long a lookup is waited for if there is an earlier answer.
	lookupPatience = 250 * time.Millisecond
	// lookupShared is how long a running lookup serves further callers. After that its query may have been lost,
	// which the resolver takes five seconds to notice, so another one is started beside it.
	lookupShared = time.Second
	// lookupTimeout ends a lookup. It leaves room for several name servers that are down.
	lookupTimeout = 30 * time.Second
)

// Names looks names up in the background, and remembers the last answers, so that a slow or broken name server
// does not keep a server from its ports or from the other members.
//
// It saves no queries. Each use starts a lookup, and takes its answer if that comes soon. A slower lookup outlives
// its caller, and serves the next. It is safe for concurrent use.
type Names struct {
	lookup Lookup
	log    *slog.Logger

	mu    sync.Mutex
	hosts map[string]*knownHost
}

// knownHost is what Names knows about one name. Its lookups are numbered from 1, because they may end in any order.
type knownHost struct {
	name string

	started   int       // the number of the latest lookup
	startedAt time.Time // when that began
	running   bool      // it has not ended
	// ended is closed and replaced whenever a lookup ends.
	ended chan struct{}

	answered int      // the number of the latest lookup that found addresses, or that the name does not exist
	ips      []string // the last addresses that were found
	gone     bool     // the name has ceased to exist since
	failure  error    // of the last lookup that ended, or nil

	onMove map[*func()]struct{}
}

func (h *knownHost) hasAddresses() bool { return h.ips != nil && !h.gone }

// NewNames returns Names that ask the system's resolver, and warn in log when they go by an old answer.
func NewNames(log *slog.Logger) *Names {
	lookup := func(ctx context.Context, host string) ([]string, error) {
		return net.DefaultResolver.LookupHost(ctx, host)
	}
	return NewNamesWith(lookup, log)
}

// NewNamesWith is NewNames with another resolver.
func NewNamesWith(lookup Lookup, log *slog.Logger) *Names {
	return &Names{lookup: lookup, log: log, hosts: map[string]*knownHost{}}
}

// Lookup returns the IP addresses of a host. It waits until ctx ends only if it knows none.
func (n *Names) Lookup(ctx context.Context, host string) ([]string, error) {
	ips, _, err := n.find(ctx, host)
	return ips, err
}

// Prepare starts a lookup for a host:port that will be needed soon.
func (n *Names) Prepare(address string) {
	host, _, _ := net.SplitHostPort(address)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.startLookup(n.host(host))
}

// ForListener returns the ip:port at which to listen for host:port. Like net.Listen, it prefers IPv4. A name that
// no longer exists keeps its last address, so that no lookup ends a server that opens its ports again. An address
// that has never been resolved comes back as it is, and the listener then reports why.
func (n *Names) ForListener(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return address
	}
	ctx := context.Background()
	if n.lastFound(host) != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, lookupPatience)
		defer cancel()
	}
	ips, err := n.Lookup(ctx, host)
	if err != nil {
		ips = n.lastFound(host)
	}
	if len(ips) == 0 {
		return address
	}
	isIPv4 := func(ip string) bool { return net.ParseIP(ip).To4() != nil }
	return net.JoinHostPort(ips[max(0, slices.IndexFunc(ips, isIPv4))], port)
}

// lastFound also returns the addresses of a name that no longer exists.
func (n *Names) lastFound(host string) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.host(host).ips
}

// OnMove calls f whenever a lookup shows that the host of address has none of its earlier IP addresses any more,
// until stop is called. f must not block, or call n.
func (n *Names) OnMove(address string, f func()) (stop func()) {
	host, _, _ := net.SplitHostPort(address)
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.host(host)
	h.onMove[&f] = struct{}{}
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(h.onMove, &f)
	}
}

// Answer is where a host:port leads.
type Answer struct {
	Endpoints []string // one ip:port for each address
	// Stale says that the endpoints are from an earlier lookup, so they may be somebody else's by now.
	Stale bool
}

// Reach returns what try makes of the endpoints of address. If none are known, it waits up to lookupLimit for them.
// If the name turns out to have moved while try runs, try is cancelled and called again: the old address of a pod
// is often silent, and would use up the whole time.
func Reach[T any](ctx context.Context, n *Names, address string, lookupLimit time.Duration, try func(context.Context, Answer) (T, error)) (result T, err error) {
	for {
		answer, err := n.resolve(ctx, address, lookupLimit)
		if err != nil {
			return result, err
		}
		attempt, cancel := context.WithCancel(ctx)
		stop := n.OnMove(address, cancel)
		result, err = try(attempt, answer)
		stop()
		moved := attempt.Err() != nil && ctx.Err() == nil
		cancel()
		if err == nil || !moved {
			return result, err
		}
	}
}

func (n *Names) resolve(ctx context.Context, address string, limit time.Duration) (a Answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	lookup := func(ctx context.Context, host string) (ips []string, err error) {
		ips, a.Stale, err = n.find(ctx, host)
		return ips, err
	}
	a.Endpoints, err = Resolve(ctx, lookup, address)
	return a, err
}

func (n *Names) find(ctx context.Context, host string) (ips []string, stale bool, err error) {
	if _, err := netip.ParseAddr(host); err == nil {
		return []string{host}, false, nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.host(host)
	for {
		n.startLookup(h)
		awaited := h.started
		patience := lookupShared
		if h.hasAddresses() {
			patience = lookupPatience
		}
		ended := n.awaitLookup(ctx, h, h.startedAt.Add(patience))
		switch {
		case h.hasAddresses():
			return slices.Clone(h.ips), h.answered < awaited, nil
		case ended && h.failure != nil:
			return nil, false, h.failure
		case ctx.Err() != nil:
			return nil, false, noAnswer(host)
		}
	}
}

// noAnswer does not wrap the error of a context, which would look like the caller's own.
func noAnswer(host string) error {
	return &net.DNSError{Name: host, Err: "no answer from the name server in time", IsTimeout: true}
}

// host needs mu.
func (n *Names) host(name string) *knownHost {
	if n.hosts[name] == nil {
		n.hosts[name] = &knownHost{name: name, ended: make(chan struct{}), onMove: map[*func()]struct{}{}}
	}
	return n.hosts[name]
}

// awaitLookup reports whether any lookup of h has ended before the deadline. It gives up mu while it waits.
func (n *Names) awaitLookup(ctx context.Context, h *knownHost, deadline time.Time) bool {
	ended := h.ended
	n.mu.Unlock()
	defer n.mu.Lock()
	select {
	case <-ended:
		return true
	case <-time.After(time.Until(deadline)):
	case <-ctx.Done():
	}
	return false
}

// startLookup does nothing if one can be shared. It needs mu.
func (n *Names) startLookup(h *knownHost) {
	if h.running && time.Since(h.startedAt) < lookupShared {
		return
	}
	h.started++
	h.startedAt = time.Now()
	h.running = true
	number := h.started
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
		defer cancel()
		ips, err := n.lookup(ctx, h.name)
		if err != nil && ctx.Err() != nil {
			err = noAnswer(h.name)
		}
		n.finishLookup(h, number, ips, err)
	}()
}

func (n *Names) finishLookup(h *knownHost, number int, ips []string, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if number == h.started {
		h.running = false
	}
	if number < h.answered {
		return // a later lookup has overtaken it
	}
	dnsError, isDNSError := errors.AsType[*net.DNSError](err)
	switch {
	case err == nil:
		h.answered = number
		h.setAddresses(ips)
	case isDNSError && dnsError.IsNotFound:
		h.answered = number
		h.gone = true
	case h.hasAddresses() && h.failure == nil: // one line for a run of failures
		n.log.Warn("name lookup failed; using the last addresses", "name", h.name, "addresses", h.ips, "error", err)
	}
	h.failure = err
	close(h.ended)
	h.ended = make(chan struct{})
}

func (h *knownHost) setAddresses(ips []string) {
	stays := func(ip string) bool { return slices.Contains(ips, ip) }
	if h.ips != nil && !slices.ContainsFunc(h.ips, stays) {
		for f := range h.onMove {
			(*f)()
		}
	}
	h.ips = ips
	h.gone = false
}
