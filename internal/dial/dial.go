// Package dial tries several addresses so that a silent one does not use up the
// time of the others. net.Dialer gives each address of a name at least two seconds,
// and stops at the first that accepts, even if no handshake follows.
//
// It is shared by the server, the Go client and ticket, and is not part of the client's stable API.
package dial

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"time"
)

// headStart is the longest that an attempt runs before the next one joins it.
const headStart = 250 * time.Millisecond

// Lookup returns the IP addresses of a host, like net.Resolver.LookupHost.
type Lookup func(ctx context.Context, host string) ([]string, error)

// Resolve turns host:port into one ip:port for each address of the host.
func Resolve(ctx context.Context, lookup Lookup, addr string) ([]string, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	if _, err := netip.ParseAddr(host); err == nil || host == "" {
		return []string{addr}, nil
	}
	ips, err := lookup(ctx, host)
	var addrs []string
	for _, ip := range ips {
		addrs = append(addrs, net.JoinHostPort(ip, port))
	}
	return addrs, err
}

// Errors holds one error for each address, and prints them on one line.
type Errors []error

// Error joins the messages.
func (e Errors) Error() string {
	var texts []string
	for _, err := range e {
		texts = append(texts, err.Error())
	}
	return strings.Join(texts, "; ")
}

// Unwrap returns all errors.
func (e Errors) Unwrap() []error { return e }

// First returns the first successful result of try and its address, or Errors in
// the order of addrs. Each attempt starts when an earlier one fails or has had its
// share of the time until ctx's deadline; slow attempts keep running. All have ended
// when First returns. Surplus results go to discard, if that is not nil.
func First[A, T any](ctx context.Context, addrs []A, try func(context.Context, A) (T, error), discard func(T)) (result T, addr A, err error) {
	share := headStart
	if deadline, ok := ctx.Deadline(); ok {
		share = min(share, time.Until(deadline)/time.Duration(len(addrs)+1))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, errs, ended := make([]T, len(addrs)), make(Errors, len(addrs)), make(chan int)
	started, running, winner := 0, 0, -1
	more := func() bool { return winner < 0 && started < len(addrs) }
	for running > 0 || more() {
		var next <-chan time.Time
		if i := started; more() {
			go func() {
				results[i], errs[i] = try(ctx, addrs[i])
				ended <- i
			}()
			started, running, next = started+1, running+1, time.After(share)
		}
		select {
		case <-next:
		case i := <-ended:
			running--
			if errs[i] == nil && winner < 0 {
				winner = i
				cancel()
			} else if errs[i] == nil && discard != nil {
				discard(results[i])
			}
		}
	}
	if winner < 0 {
		return result, addr, errs
	}
	return results[winner], addrs[winner], nil
}
