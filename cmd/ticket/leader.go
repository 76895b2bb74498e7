package main

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"strings"

	"ticketing/internal/api"
	"ticketing/internal/dial"
)

// notLeaderError carries the status of a server that did not lead to a leader.
type notLeaderError struct{ status *serverStatus }

func (notLeaderError) Error() string { return "not the leader" }

// findLeader returns the status of the leader or, if none can be reached, of the
// first server in the list that answers.
func (a *adminClient) findLeader() (*serverStatus, error) {
	s, _, err := dial.First(context.Background(), a.servers, a.leaderVia, nil)
	if other, ok := errors.AsType[notLeaderError](err); ok {
		return other.status, nil
	}
	return s, err
}

func (a *adminClient) leaderVia(ctx context.Context, server url.URL) (*serverStatus, error) {
	s, err := a.status(ctx, server)
	if err != nil || s.leads() {
		return s, err
	}
	if leader := a.statusOfMember(ctx, s, s.LeaderHTTP); leader != nil && leader.leads() {
		return leader, nil
	}
	return nil, notLeaderError{s}
}

// statusOfMember asks the member whose HTTP address the status s names. It returns nil if
// there is no address, or no answer from that cluster.
func (a *adminClient) statusOfMember(ctx context.Context, s *serverStatus, address string) *serverStatus {
	// A loopback address from another machine does not mean this one. Through a
	// tunnel, the address may still lead to another cluster.
	named := url.URL{Scheme: s.server.Scheme, Host: address}
	if address == "" || !isLocal(s.server) && isLocal(named) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, dialPatience)
	defer cancel()
	if member, err := a.status(ctx, named); err == nil && member.Fingerprint == s.Fingerprint {
		return member
	}
	return nil
}

func isLocal(server url.URL) bool {
	host := server.Hostname()
	ip := net.ParseIP(host)
	return host == "" || strings.EqualFold(host, "localhost") || ip.IsLoopback() || ip.IsUnspecified()
}

func (a *adminClient) status(ctx context.Context, server url.URL) (*serverStatus, error) {
	body, err := a.ask(ctx, server, http.MethodGet, "/status", nil)
	if err != nil {
		return nil, err
	}
	s := &serverStatus{server: server, body: body}
	return s, decode(server, body, s)
}

// change sends a request to the leader.
func (a *adminClient) change(out *output, path string, query url.Values) error {
	server, err := a.post(path, query)
	if err != nil {
		return a.explain(err)
	}
	a.announce(out, server)
	return nil
}

// post repeats a request only if a follower has rejected it. After any other failure
// it may have taken effect, and a second forced release would hit the next holder.
func (a *adminClient) post(path string, query url.Values) (url.URL, error) {
	var rejected error
	if len(a.servers) == 1 {
		_, rejected = a.ask(context.Background(), a.servers[0], http.MethodPost, path, query)
		if response, _ := errors.AsType[api.ResponseError](rejected); response.Code != http.StatusMisdirectedRequest {
			return a.servers[0], rejected
		}
	}
	leader, err := a.findLeader()
	if err != nil {
		return url.URL{}, cmp.Or(rejected, err)
	}
	_, err = a.ask(context.Background(), leader.server, http.MethodPost, path, query)
	return leader.server, err
}
