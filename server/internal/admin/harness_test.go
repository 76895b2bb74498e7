package admin

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"testing"

	"ticketing/internal/api"
)

// pipeServer is the whole HTTP server on in-memory connections, for use with synctest.
type pipeServer struct {
	t        *testing.T
	accepted chan net.Conn
}

func servePipes(t *testing.T, cfg Config) *pipeServer {
	s := &pipeServer{t, make(chan net.Conn)}
	server := Server(Handler(cfg))
	go server.Serve(BoundedListener(s, ConnsReserved, nil))
	t.Cleanup(func() { server.Close() })
	return s
}

func (s *pipeServer) Addr() net.Addr { return &net.TCPAddr{} }
func (s *pipeServer) Close() error   { close(s.accepted); return nil }
func (s *pipeServer) Accept() (net.Conn, error) {
	if c, ok := <-s.accepted; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

// remotePipe seems to come from another machine.
type remotePipe struct{ net.Conn }

func (remotePipe) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)} }

func (s *pipeServer) dial() net.Conn {
	client, server := net.Pipe()
	s.accepted <- remotePipe{server}
	s.t.Cleanup(func() { client.Close() })
	return client
}

func (s *pipeServer) get(c net.Conn, path string) *http.Response {
	s.t.Helper()
	fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer secret\r\n\r\n", path)
	response, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		s.t.Fatal(err)
	}
	return response
}

// clusterStatus is node 1's view. Each letter is a member: up, down, learner, behind,
// stopping, with a hung disk, with a lost store (x), or without a report. Capitals have no vote
// in the list: a Spare, a Learner, and a learner that is Down.
func clusterStatus(members string) api.Status {
	s := api.Status{Mode: "cluster", Node: 1, Role: "follower", Ready: members[0] == 'u', NotReady: "no leader", Vitals: new(api.Vitals)}
	for i, state := range members {
		s.Members = append(s.Members, api.Member{Node: i + 1, Up: state != 'd' && state != 'D', Unreported: state == 'r',
			Role:      map[rune]string{'l': "learner", 'L': "learner", 'S': "learner"}[state],
			Kind:      map[rune]string{'S': api.KindSpare, 'L': api.KindLearner, 'D': api.KindLearner}[state],
			Condition: map[rune]string{'b': api.ConditionBehind, 's': api.ConditionStopping, 'h': api.ConditionDiskHung, 'x': api.ConditionStoreLost}[state]})
	}
	return s
}
