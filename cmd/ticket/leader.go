package main

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/internal/api"
	"ticketing/internal/checkup"
	"ticketing/internal/connection"
	"ticketing/internal/dial"
)

// serverStatus is a server's /status.
type serverStatus struct {
	server url.URL
	body   []byte

	api.Status
	// These hide fields of Status, to tell which releases lack them.
	Places       *api.Places `json:"places"`        // nil from release 1.0.0
	SurvivesLoss *bool       `json:"survives_loss"` // nil from releases 1.0.0 and 1.1.0
}

// released reports whether the server runs release 1.0.0 or 1.1.0.
func (s *serverStatus) released() bool { return s.SurvivesLoss == nil }

func (s *serverStatus) leads() bool { return s.Role == "single" || s.Role == "leader" && s.Ready }

// notLeaderError carries the status of a server that did not lead to a leader.
type notLeaderError struct{ status *serverStatus }

func (notLeaderError) Error() string { return "not the leader" }

// findLeader returns the status of the leader or, if none can be reached, of the
// first server that is ready, or else of the first that answers.
func (a *adminClient) findLeader() (*serverStatus, error) { return a.bestStatus(a.leaderVia) }

// statusOfGiven is findLeader, unless the user has given one server. Then it stays with the addresses of
// that name, which may all belong to one member whose own view is wanted.
func (a *adminClient) statusOfGiven() (*serverStatus, error) {
	if len(a.servers) > 1 {
		return a.findLeader()
	}
	return a.bestStatus(func(ctx context.Context, server url.URL) (*serverStatus, error) {
		if isPinned(server) {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, dialPatience) // without a leader, all addresses are waited for
			defer cancel()
		}
		s, err := a.status(ctx, server)
		if err == nil && !s.leads() {
			return nil, notLeaderError{s}
		}
		return s, err
	})
}

// bestStatus returns the first result of ask, or else the best status in its notLeaderErrors.
func (a *adminClient) bestStatus(ask func(context.Context, url.URL) (*serverStatus, error)) (*serverStatus, error) {
	s, _, err := firstAnswer(context.Background(), a, a.servers, ask)
	others := statusesIn(err)
	if len(others) == 0 {
		return s, err
	}
	return others[max(0, slices.IndexFunc(others, func(s *serverStatus) bool { return s.Ready }))], nil
}

// statusesIn returns those of all notLeaderErrors in an error from firstAnswer.
func statusesIn(err error) (all []*serverStatus) {
	if several, ok := err.(dial.Errors); ok {
		for _, one := range several {
			all = append(all, statusesIn(one)...)
		}
	} else if other, ok := errors.AsType[notLeaderError](err); ok {
		all = append(all, other.status)
	}
	return all
}

// firstReady returns the first of the servers, or of their addresses, that passes /readyz.
func (a *adminClient) firstReady(ctx context.Context, servers []url.URL) (url.URL, error) {
	_, server, err := firstAnswer(ctx, a, servers, func(ctx context.Context, server url.URL) ([]byte, error) {
		return a.ask(ctx, server, http.MethodGet, "/readyz", nil)
	})
	return server, err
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
	if member, err := a.status(ctx, named); err == nil && !checkup.DifferentClusters(&member.Status, &s.Status) {
		return member
	}
	return nil
}

// memberServer returns the URL for an address that s lists. ok is false if there is no address, or
// if it is a loopback address from another machine, which does not mean this one.
func (s *serverStatus) memberServer(address string) (named url.URL, ok bool) {
	named = url.URL{Scheme: s.server.Scheme, Host: address}
	return named, address != "" && (connection.IsLocal(s.server) || !connection.IsLocal(named))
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
func (a *adminClient) change(out *output.Streams, path string, query url.Values) error {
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
	if a.hasOneMachine() {
		_, rejected = a.ask(context.Background(), a.servers[0], http.MethodPost, path, query)
		if code := responseCode(rejected); code != http.StatusMisdirectedRequest && code != http.StatusForbidden {
			return a.servers[0], rejected
		}
	}
	leader, err := a.findLeader()
	if err != nil {
		return url.URL{}, cmp.Or(rejected, err)
	}
	return a.askLeader(context.Background(), leader, func(ctx context.Context, server url.URL) error {
		_, err := a.ask(ctx, server, http.MethodPost, path, query)
		return err
	})
}

// request sends something to a server, and reads the response.
type request func(ctx context.Context, server url.URL) error

// askLeader returns the address that has responded. A server takes changes only
// under its own name. So if it was reached by another, such as the DNS name for all members,
// and refuses, it is asked again under the listed one, or else under its IP address.
func (a *adminClient) askLeader(ctx context.Context, leader *serverStatus, send request) (url.URL, error) {
	err := send(ctx, leader.server)
	if responseCode(err) != http.StatusForbidden || leader.LeaderHTTP == leader.server.Host {
		return leader.server, err
	}
	server := leader.server
	if listed := a.statusOfMember(ctx, leader, leader.LeaderHTTP); listed != nil {
		server = listed.server
	} else if isPinned(server) && server.Scheme == "http" { // over TLS, any name in the certificate will do
		server.Host, server.Fragment = net.JoinHostPort(server.Fragment, cmp.Or(server.Port(), "80")), ""
	} else {
		return server, err
	}
	return server, send(ctx, server)
}

// responseCode returns the HTTP status of a refusal, and 0 for any other error.
func responseCode(err error) int {
	response, _ := errors.AsType[api.ResponseError](err)
	return response.Code
}
