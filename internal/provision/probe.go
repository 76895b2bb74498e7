package provision

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"ticketing/internal/dial"
)

const (
	// connectTimeout is how long a member has to accept a connection. It allows for two lost packets.
	connectTimeout = 5 * time.Second
	// lookupTimeout allows for two name servers that are down before one that answers.
	lookupTimeout = 20 * time.Second
)

// Presence is what a probe has found out about a member. A higher value is a stronger reason not to recover.
type Presence int

// The values of Presence.
const (
	Absent  Presence = iota // the network or the name server says that nothing is there
	Unknown                 // this machine could not ask
	Running                 // something accepts connections
)

// Finding is the result of a probe.
type Finding struct {
	Presence Presence
	Cause    error // nil if it is Running
}

// String is the finding for an operator.
func (f Finding) String() string {
	switch f.Presence {
	case Absent:
		return fmt.Sprintf("does not answer (%v)", f.Cause)
	case Unknown:
		return fmt.Sprintf("could not be checked (%v)", f.Cause)
	case Running:
	}
	return "answers"
}

// Network is how members are probed.
type Network struct {
	Lookup dial.Lookup
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)
}

// SystemNetwork returns the network of this machine.
func SystemNetwork() Network {
	// Without StrictErrors, "no such host" for one search domain hides a failed query for another.
	return Network{Lookup: (&net.Resolver{StrictErrors: true}).LookupHost, Dial: new(net.Dialer).DialContext}
}

// Probe finds out whether something accepts connections at a peer address. It asks for no more than
// that: a handshake would miss a member that is paused, and one whose secret this program lacks.
//
// It looks the name up first and then dials each IP address, because net.Dial reports only one
// address's error, and has one deadline for the name server and the member.
func (n Network) Probe(address string) Finding {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	endpoints, err := dial.Resolve(ctx, n.Lookup, address)
	if lookup, ok := errors.AsType[*net.DNSError](err); ok && lookup.IsNotFound {
		return Finding{Absent, err}
	} else if err != nil {
		return Finding{Unknown, err}
	}
	findings := make([]Finding, len(endpoints))
	var dials sync.WaitGroup
	for i, endpoint := range endpoints {
		dials.Go(func() { findings[i] = n.connect(endpoint) })
	}
	dials.Wait()
	// A member listens on the IPv4 address of its name if there is one, so a machine without IPv6 can check it.
	hasIPv4 := slices.ContainsFunc(endpoints, isIPv4)
	var result Finding
	for i, f := range findings {
		if f.Presence == Unknown && hasIPv4 && !isIPv4(endpoints[i]) {
			continue
		}
		if result == (Finding{}) || f.Presence > result.Presence {
			result = f
		}
	}
	return result
}

// connect takes only the errors that come from the member's side for its absence. Any other, such
// as a missing route, a local firewall or a lack of descriptors, says nothing about the member.
func (n Network) connect(endpoint string) Finding {
	ctx, cancel := context.WithTimeout(context.Background(), connectTimeout)
	defer cancel()
	conn, err := n.Dial(ctx, "tcp", endpoint)
	if err == nil {
		_ = conn.Close() // nothing was sent
		return Finding{Presence: Running}
	}
	// Not net.Error's Timeout, which is true of EAGAIN too.
	for _, absence := range []error{
		syscall.ECONNREFUSED, syscall.EHOSTUNREACH, syscall.EHOSTDOWN, syscall.ETIMEDOUT, context.DeadlineExceeded, os.ErrDeadlineExceeded,
	} {
		if errors.Is(err, absence) {
			return Finding{Absent, err}
		}
	}
	return Finding{Unknown, err}
}

func isIPv4(endpoint string) bool {
	at, err := netip.ParseAddrPort(endpoint)
	return err == nil && at.Addr().Unmap().Is4()
}
