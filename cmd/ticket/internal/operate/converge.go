package operate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/remote"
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
	admin *remote.AdminClient
	out   *output.Streams
	// known is the latest status from this cluster.
	known *remote.ServerStatus
	// answered is the server that gave the last response.
	answered url.URL
}

// meetCluster fails at once if none of the given servers answers.
func meetCluster(a *remote.AdminClient, out *output.Streams) (*clusterClient, error) {
	s, err := a.FindLeader()
	if err != nil {
		return nil, err
	}
	return &clusterClient{admin: a, out: out, known: s}, nil
}

// converge is repeat for a request with one response, which it returns.
func (c *clusterClient) converge(method, path string, query url.Values) (body []byte, err error) {
	err = c.repeat(context.Background(), func(ctx context.Context, server url.URL) (err error) {
		body, err = c.admin.Ask(ctx, server, method, path, query)
		return err
	})
	return body, err
}

// repeat sends a request until the leader has carried it out or refused it.
func (c *clusterClient) repeat(ctx context.Context, send remote.Request) error {
	ctx, cancel := context.WithTimeout(ctx, convergePatience)
	defer cancel()
	began, told := time.Now(), ""
	for reason := errNoLeader.Error(); ; {
		err := c.try(ctx, send)
		if code := remote.ResponseCode(err); err == nil || code != 0 && code != http.StatusMisdirectedRequest && code < http.StatusInternalServerError {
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

func (c *clusterClient) try(ctx context.Context, send remote.Request) error {
	leader, _, err := dial.First(ctx, c.candidates(), c.leaderAt, nil)
	if err != nil {
		return errNoLeader
	}
	c.known = leader
	c.answered, err = c.admin.AskLeader(ctx, leader, send)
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
	list := []candidate{{given: c.known.Server}}
	if len(c.known.Members) == 0 {
		return list
	}
	for _, server := range c.admin.Servers {
		list = remote.AppendNew(list, candidate{given: server})
	}
	for _, m := range c.known.Members {
		list = append(list, candidate{listed: m.HTTP})
	}
	return list
}

// leaderAt accepts only a leader of the same cluster.
func (c *clusterClient) leaderAt(ctx context.Context, way candidate) (*remote.ServerStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, remote.DialPatience) // a member that hangs must not hold up the next try
	defer cancel()
	if way.given.Host == "" {
		return c.ifOurLeader(c.admin.StatusOfMember(ctx, c.known, way.listed))
	}
	s, _, err := remote.FirstAnswer(ctx, c.admin, []url.URL{way.given}, func(ctx context.Context, server url.URL) (*remote.ServerStatus, error) {
		s, _ := c.admin.LeaderVia(ctx, server) // without a leader, the error says no more than nil does
		return c.ifOurLeader(s)
	})
	return s, err
}

func (c *clusterClient) ifOurLeader(s *remote.ServerStatus) (*remote.ServerStatus, error) {
	if s == nil || !s.Leads() || checkup.DifferentClusters(&s.Status, &c.known.Status) {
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
