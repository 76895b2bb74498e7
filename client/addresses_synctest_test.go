package client

import (
	"context"
	"fmt"
	"testing"

	"ticketing/proto"
)

// redirectTo is a follower.
func redirectTo(leader string) func(*session) {
	return func(s *session) {
		s.want(proto.OpAcquire)
		s.send(proto.AppendMoved(nil, leader))
	}
}

func TestARedirectToANewMemberIsFollowedOnceItIsListed(t *testing.T) {
	withEnv(t, []string{"old:1"}, func(t *testing.T, env *testEnv) {
		env.serve("old:1", redirectTo("new:1"))
		env.serve("new:1", grantAll)
		_, err := env.client.TryAcquire(t.Context(), "k")
		if wantErrors(t, err, ErrUnavailable); len(env.dialled("new:1")) > 0 {
			t.Error("an address that was never given was dialled")
		}
		wantErrors(t, env.client.SetAddresses(nil), ErrArgument)
		wantErrors(t, env.client.SetAddresses([]string{"new:1", "no port"}), ErrArgument)
		if err := env.client.SetAddresses([]string{"other:1", "new:1"}); err != nil {
			t.Fatal(err)
		}
		if _, err := env.client.TryAcquire(t.Context(), "k"); err != nil {
			t.Error(err)
		}
	})
}

func TestARedirectToARemovedAddressIsNotFollowed(t *testing.T) {
	withEnv(t, []string{"a:1", "gone:1"}, func(t *testing.T, env *testEnv) {
		env.serve("a:1", redirectTo("gone:1"))
		env.serve("b:1", grantAll)
		if err := env.client.SetAddresses([]string{"a:1", "b:1"}); err != nil {
			t.Fatal(err)
		}
		if _, err := env.client.TryAcquire(t.Context(), "k"); err != nil || len(env.dialled("gone:1")) > 0 {
			t.Errorf("%v; the removed address was dialled at %v", err, env.dialled("gone:1"))
		}
	})
}

// Redirects name a member, not the shared name, so the client has to try one address after the other.
func TestOneNameLeadsToTheLeaderWithoutAPause(t *testing.T) {
	withEnv(t, []string{"locks.test:1"}, func(t *testing.T, env *testEnv) {
		var ips []string
		for i := range 7 {
			ips = append(ips, fmt.Sprint("127.0.0.", i+1))
			env.serve(ips[i]+":1", redirectTo("g.test:1"))
		}
		env.serve("127.0.0.7:1", grantAll)
		env.client.lookup = func(context.Context, string) ([]string, error) { return ips, nil }
		if _, err := env.client.TryAcquire(t.Context(), "k"); err != nil {
			t.Fatal(err)
		}
		wantAt(t, "the grant", env.elapsed(), 0)
	})
}
