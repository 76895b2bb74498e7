package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/internal/api"
	"ticketing/internal/checkup"
	"ticketing/internal/dial"
	"ticketing/internal/sleep"
)

const (
	// convergePatience bounds the repetitions of one request. A change takes well under a second
	// unless it waits for a member.
	convergePatience = time.Minute
	convergePause    = 100 * time.Millisecond
	// convergeQuiet keeps an ordinary change of leader from printing anything.
	convergeQuiet = time.Second
)

var errNoLeader = errors.New("no leader can be reached")

// clusterClient sends requests that are safe to repeat to whichever member leads. It remembers
// the members' HTTP addresses, because a change may remove the only one that the user named.
type clusterClient struct {
	admin *adminClient
	out   *output.Streams
	// known is the latest status from this cluster.
	known *serverStatus
	// answered is the server that gave the last response.
	answered url.URL
}

// meetCluster fails at once if none of the given servers answers.
func meetCluster(a *adminClient, out *output.Streams) (*clusterClient, error) {
	s, err := a.findLeader()
	if err != nil {
		return nil, err
	}
	return &clusterClient{admin: a, out: out, known: s}, nil
}

// converge is repeat for a request with one response, which it returns.
func (c *clusterClient) converge(method, path string, query url.Values) (body []byte, err error) {
	err = c.repeat(context.Background(), func(ctx context.Context, server url.URL) (err error) {
		body, err = c.admin.ask(ctx, server, method, path, query)
		return err
	})
	return body, err
}

// repeat sends a request until the leader has carried it out or refused it.
func (c *clusterClient) repeat(ctx context.Context, send request) error {
	ctx, cancel := context.WithTimeout(ctx, convergePatience)
	defer cancel()
	began, told := time.Now(), ""
	for reason := errNoLeader.Error(); ; {
		err := c.try(ctx, send)
		if code := responseCode(err); err == nil || code != 0 && code != http.StatusMisdirectedRequest && code < http.StatusInternalServerError {
			return err
		}
		if ctx.Err() == nil {
			reason = briefly(err)
		}
		if reason != told && time.Since(began) > convergeQuiet {
			told = reason
			c.out.Warnf("%s; trying again", reason)
		}
		if !sleep.For(ctx, convergePause) {
			return fmt.Errorf("gave up after %v: %s. It is safe to run the command again", convergePatience, reason)
		}
	}
}

func (c *clusterClient) try(ctx context.Context, send request) error {
	leader, _, err := dial.First(ctx, c.candidates(), c.leaderAt, nil)
	if err != nil {
		return errNoLeader
	}
	c.known = leader
	c.answered, err = c.admin.askLeader(ctx, leader, send)
	return err
}

// candidate is a way to a member: an address from the user, or else one from the list.
type candidate struct {
	given  url.URL
	listed string
}

// candidates begins with the server that led last. A standalone server has no successor: any other
// that the user has named holds other locks.
func (c *clusterClient) candidates() []candidate {
	list := []candidate{{given: c.known.server}}
	if len(c.known.Members) == 0 {
		return list
	}
	for _, server := range c.admin.servers {
		list = appendNew(list, candidate{given: server})
	}
	for _, m := range c.known.Members {
		list = append(list, candidate{listed: m.HTTP})
	}
	return list
}

// leaderAt accepts only a leader of the same cluster.
func (c *clusterClient) leaderAt(ctx context.Context, way candidate) (*serverStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, dialPatience) // a member that hangs must not hold up the next try
	defer cancel()
	if way.given.Host == "" {
		return c.ifOurLeader(c.admin.statusOfMember(ctx, c.known, way.listed))
	}
	s, _, err := firstAnswer(ctx, c.admin, []url.URL{way.given}, func(ctx context.Context, server url.URL) (*serverStatus, error) {
		s, _ := c.admin.leaderVia(ctx, server) // without a leader, the error says no more than nil does
		return c.ifOurLeader(s)
	})
	return s, err
}

func (c *clusterClient) ifOurLeader(s *serverStatus) (*serverStatus, error) {
	if s == nil || !s.leads() || checkup.DifferentClusters(&s.Status, &c.known.Status) {
		return nil, errNoLeader
	}
	return s, nil
}

// briefly leaves out the host and the status of a response, which change with the leader.
func briefly(err error) string {
	if response, ok := errors.AsType[api.ResponseError](err); ok {
		return strings.TrimSpace(response.Body)
	}
	return err.Error()
}
