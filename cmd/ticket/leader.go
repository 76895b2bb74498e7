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
	named, ok := s.memberServer(address)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, dialPatience)
	defer cancel()
	// Through a tunnel, the address may lead to another cluster.
	if member, err := a.status(ctx, named); err == nil && member.Fingerprint == s.Fingerprint {
		return member
	}
	return nil
}

// memberServer returns the URL for an address that s lists. ok is false if there is no address, or
// if it is a loopback address from another machine, which does not mean this one.
func (s *serverStatus) memberServer(address string) (named url.URL, ok bool) {
	named = url.URL{Scheme: s.server.Scheme, Host: address}
	return named, address != "" && (isLocal(s.server) || !isLocal(named))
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

// post repeats a request only if a server has rejected it. After any other failure
// it may have taken effect, and a second forced release would hit the next holder.
func (a *adminClient) post(path string, query url.Values) (url.URL, error) {
	var rejected error
	if len(a.servers) == 1 {
		_, rejected = a.ask(context.Background(), a.servers[0], http.MethodPost, path, query)
		if code := responseCode(rejected); code != http.StatusMisdirectedRequest && code != http.StatusForbidden {
			return a.servers[0], rejected
		}
	}
	leader, err := a.findLeader()
	if err != nil {
		return url.URL{}, cmp.Or(rejected, err)
	}
	_, server, err := a.askLeader(context.Background(), leader, http.MethodPost, path, query)
	return server, err
}

// askLeader returns the response, and the address that gave it. A server takes changes only
// under its own name. So if it was reached by another, such as the DNS name for all members,
// and refuses, it is asked again under the listed one.
func (a *adminClient) askLeader(ctx context.Context, leader *serverStatus, method, path string, query url.Values) ([]byte, url.URL, error) {
	body, err := a.ask(ctx, leader.server, method, path, query)
	if responseCode(err) == http.StatusForbidden && leader.LeaderHTTP != leader.server.Host {
		if listed := a.statusOfMember(ctx, leader, leader.LeaderHTTP); listed != nil {
			body, err = a.ask(ctx, listed.server, method, path, query)
			return body, listed.server, err
		}
	}
	return body, leader.server, err
}

// responseCode returns the HTTP status of a refusal, and 0 for any other error.
func responseCode(err error) int {
	response, _ := errors.AsType[api.ResponseError](err)
	return response.Code
}
