package provision

import (
	"context"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/consensus"
	"ticketing/internal/memberlist"
	"ticketing/test/kit/require"
)

// networkOf has one name with these IP addresses. Dialling one gives its error.
func networkOf(ips string, errs ...error) Network {
	var hosts []string
	byEndpoint := map[string]error{}
	for i, ip := range strings.Fields(ips) {
		hosts, byEndpoint[net.JoinHostPort(ip, "2")] = append(hosts, ip), errs[i]
	}
	return Network{
		Lookup: func(context.Context, string) ([]string, error) { return hosts, nil },
		Dial: func(_ context.Context, _, endpoint string) (net.Conn, error) {
			if err := byEndpoint[endpoint]; err != nil {
				return nil, &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", err)}
			}
			conn, _ := net.Pipe()
			return conn, nil
		},
	}
}

func TestOnlyAnErrorFromTheMembersSideShowsItsAbsence(t *testing.T) {
	for want, errs := range map[Presence][]error{
		Running: {nil},
		Absent:  {syscall.ECONNREFUSED, syscall.EHOSTUNREACH, syscall.EHOSTDOWN, syscall.ETIMEDOUT, os.ErrDeadlineExceeded},
		Unknown: {syscall.ENETUNREACH, syscall.ENETDOWN, syscall.EPERM, syscall.EACCES, syscall.EMFILE, syscall.ENFILE, syscall.EAGAIN,
			syscall.ENOBUFS, syscall.ENOMEM, syscall.EADDRNOTAVAIL, syscall.EAFNOSUPPORT, syscall.EINVAL, syscall.ECONNRESET},
	} {
		for _, err := range errs {
			if got := networkOf("192.0.2.1", err).Probe("a:2"); got.Presence != want {
				t.Errorf("after %v, the member %v", err, got)
			}
		}
	}
}

func TestEveryAddressOfANameIsProbed(t *testing.T) {
	const refused, noRoute = syscall.ECONNREFUSED, syscall.ENETUNREACH
	for _, c := range []struct {
		ips           string
		first, second error
		want          Presence
	}{
		{"192.0.2.1 192.0.2.2", refused, nil, Running},
		{"192.0.2.1 192.0.2.2", nil, noRoute, Running},
		{"192.0.2.1 192.0.2.2", refused, noRoute, Unknown},
		{"192.0.2.1 192.0.2.2", noRoute, refused, Unknown},
		{"2001:db8::1 192.0.2.1", noRoute, refused, Absent},
		{"2001:db8::1 192.0.2.1", refused, noRoute, Unknown},
		{"2001:db8::1 192.0.2.1", nil, refused, Running},
		{"2001:db8::1 2001:db8::2", refused, noRoute, Unknown},
	} {
		if got := networkOf(c.ips, c.first, c.second).Probe("a:2"); got.Presence != c.want {
			t.Errorf("%+v: the member %v", c, got)
		}
	}
}

func TestOnlyAMissingNameShowsAbsenceWithoutDialling(t *testing.T) {
	for err, want := range map[*net.DNSError]Presence{
		{Err: "no such host", IsNotFound: true}:                                    Absent,
		{Err: "i/o timeout", IsTimeout: true, UnwrapErr: context.DeadlineExceeded}: Unknown,
		{Err: "connection refused", UnwrapErr: syscall.ECONNREFUSED}:               Unknown,
		{Err: "server misbehaving", IsTemporary: true}:                             Unknown,
	} {
		n := Network{Lookup: func(context.Context, string) ([]string, error) { return nil, err }}
		if got := n.Probe("a:2"); got.Presence != want {
			t.Errorf("after %v, the member %v", err, got)
		}
	}
}

func TestASlowNameServerDoesNotUseUpTheMembersTime(t *testing.T) {
	after := func(ctx context.Context, d time.Duration) error {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
		return ctx.Err()
	}
	for _, c := range []struct {
		lookup, connect time.Duration
		want            Presence
	}{
		{lookupTimeout - time.Second, connectTimeout - time.Second, Running},
		{time.Hour, 0, Unknown},
		{0, time.Hour, Absent},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := Network{
				Lookup: func(ctx context.Context, _ string) ([]string, error) {
					return []string{"192.0.2.1"}, after(ctx, c.lookup)
				},
				Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
					conn, _ := net.Pipe()
					return conn, after(ctx, c.connect)
				},
			}
			if got := n.Probe("a:2"); got.Presence != c.want {
				t.Errorf("%+v: the member %v", c, got)
			}
		})
	}
}

func TestAMemberThatCannotBeCheckedMustBeNamedAsGone(t *testing.T) {
	for _, c := range []struct {
		one, three Presence
		gone       []consensus.NodeID
		want       string // empty: it succeeds
	}{
		{Absent, Absent, nil, ""},
		{Unknown, Unknown, []consensus.NodeID{3, 1}, ""},
		{Absent, Unknown, []consensus.NodeID{1, 3}, ""},
		{Unknown, Unknown, nil, "add --gone 1 --gone 3"},
		{Unknown, Unknown, []consensus.NodeID{1}, "add --gone 3"},
		{Absent, Running, []consensus.NodeID{3}, "node 3 still answers"},
		{Absent, Absent, []consensus.NodeID{2}, "--gone 2: besides itself, this store knows only of nodes 1 and 3"},
		{Absent, Absent, []consensus.NodeID{4}, "--gone 4: "},
	} {
		fs, _ := survivorStore(t, consensus.MembershipRecord{})
		r, shown := recovery(time.Minute), map[consensus.NodeID]Presence{}
		r.Force, r.Gone = true, c.gone
		r.Probe = func(address string) Finding {
			return Finding{Presence: map[string]Presence{"a:2": c.one, "c:2": c.three}[address]}
		}
		r.Probed = func(m consensus.Member, f Finding) { shown[m.Node] = f.Presence }
		if _, _, err := r.Run(fs, dir); c.want == "" {
			require.NoError(t, err)
		} else {
			wantError(t, err, c.want)
		}
		if len(shown) != 2 || shown[1] != c.one || shown[3] != c.three {
			t.Errorf("%+v: shown %v", c, shown)
		}
	}
}

func TestMembersAreAlsoProbedWherePeerHasPutThem(t *testing.T) {
	fs, m := survivorStore(t, consensus.MembershipRecord{})
	var flags memberlist.Overrides
	require.NoError(t, flags.Load(fs, dir, map[consensus.NodeID]consensus.Addresses{3: {Peer: "new:2"}}, m.First()))
	require.NoError(t, flags.Update(fs, dir, m.First()))
	r := recovery(time.Minute)
	r.Probe = runningAt("new:2")
	_, _, err := r.Run(fs, dir)
	wantError(t, err, "node 3 still answers at new:2")
}
