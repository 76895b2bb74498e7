package loop

import (
	"context"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/panjf2000/gnet/v2"

	"ticketing/proto"
)

// simNet runs the frontends and the sequencer of a Server on one goroutine, without sockets. It takes the place of
// gnet, and lets a seed decide which loop or connection goes next.
type simNet struct {
	*Server
	rand   *rand.Rand
	queues []*simQueue // those that have work
}

// simQueue is work that must keep its order: that of one event loop, or what one client has sent.
type simQueue struct{ tasks []func() }

type simLoop struct {
	gnet.EventLoop
	simQueue
	net  *simNet
	loop *ioLoop
}

func newSimNet(cfg Config, r *rand.Rand) (*simNet, error) {
	n := &simNet{Server: newServer(cfg), rand: r}
	for _, l := range n.loops {
		l.turns.setLoop(&simLoop{net: n, loop: l})
	}
	return n, n.persistInitialWrites()
}

func (n *simNet) add(q *simQueue, task func()) {
	if len(q.tasks) == 0 {
		n.queues = append(n.queues, q)
	}
	q.tasks = append(q.tasks, task)
}

// settle runs all work, also what it causes.
func (n *simNet) settle() {
	for len(n.queues) > 0 {
		i := n.rand.IntN(len(n.queues))
		q := n.queues[i]
		task := q.tasks[0]
		if q.tasks = q.tasks[1:]; len(q.tasks) == 0 {
			n.queues = slices.Delete(n.queues, i, i+1)
		}
		task()
	}
}

// ringTimers does what the timers would do after the clock has moved.
func (n *simNet) ringTimers() {
	n.driver.request()
	for _, l := range n.loops {
		l.turns.post()
	}
}

func (l *simLoop) Execute(ctx context.Context, task gnet.Runnable) error {
	l.net.add(&l.simQueue, func() {
		l.loop.turns.socketsPolled()
		_ = task.Run(ctx)
	})
	return nil
}

func (l *simLoop) Close(g gnet.Conn) error {
	if s := g.(*simSocket); !s.closed {
		s.closed = true
		l.loop.OnClose(s, nil)
	}
	return nil
}

// simSocket is the server's end of a connection.
type simSocket struct {
	gnet.Conn
	simQueue
	address            net.Addr
	loop               *simLoop // nil if the acceptor has rejected it
	conn               *conn
	toServer, toClient []byte
	closed             bool // by the server
}

func (s *simSocket) Context() any                     { return s.conn }
func (s *simSocket) EventLoop() gnet.EventLoop        { return s.loop }
func (s *simSocket) RemoteAddr() net.Addr             { return s.address }
func (s *simSocket) Fd() int                          { return -1 } // so that link leaves all writing to Write
func (s *simSocket) OutboundBuffered() int            { return 0 }
func (s *simSocket) SetWriteDeadline(time.Time) error { return nil }
func (s *simSocket) Peek(int) ([]byte, error)         { return s.toServer, nil }

func (s *simSocket) Discard(n int) (int, error) {
	s.toServer = s.toServer[n:]
	return n, nil
}

func (s *simSocket) Write(b []byte) (int, error) {
	s.toClient = append(s.toClient, b...)
	return len(b), nil
}

func (s *simSocket) Close() error {
	s.closed = true
	return nil
}

// simConn is the client's end of a connection.
type simConn struct {
	net    *simNet
	socket *simSocket
	secret string
	// waitsForAdmission is true for our clients. The third-party ones send requests right after the digest.
	waitsForAdmission bool
	wantsReserve      bool // it asks a full server for its reserve, which no third-party client does
	greeted, ready    bool
	ended             bool
}

// dial must be called while the server has no work.
func (n *simNet) dial(secret string, host byte, waitsForAdmission bool) *simConn {
	s := &simSocket{address: &net.TCPAddr{IP: net.IPv4(192, 0, 2, host), Port: 40000}}
	s.conn = newConn(protocolWire2(false), nil)
	if why := n.screen(s, s.conn, func() {}); why != "" {
		reject(s, s.conn.protocol, why)
	} else {
		l := n.assign()
		s.loop, s.conn.link.sock = l.turns.loop.(*simLoop), s
		l.connOpened(s.conn)
	}
	n.settle()
	return &simConn{net: n, socket: s, secret: secret, waitsForAdmission: waitsForAdmission}
}

func (c *simConn) send(frame []byte) {
	s := c.socket
	c.net.add(&s.simQueue, func() {
		if !s.closed {
			s.toServer = append(s.toServer, frame...)
			s.loop.loop.readClient(s.conn)
			s.loop.loop.turns.post()
		}
	})
}

func (c *simConn) close() {
	c.ended, c.ready = true, false
	if s := c.socket; s.loop != nil {
		c.net.add(&s.simQueue, func() { _ = s.loop.Close(s) })
	}
}

// receive does the handshake, and returns the answers that have arrived.
func (c *simConn) receive() (replies []proto.Reply, err error) {
	in := c.socket.toClient
	c.socket.toClient = nil
	if challenge := new(proto.Challenge); !c.greeted && !c.socket.closed {
		n, _ := proto.ParseChallenge(in, challenge)
		if challenge.Rejected != nil && c.wantsReserve {
			c.send(proto.AppendKeepAlive(nil))
			return nil, nil
		} else if challenge.Rejected != nil {
			c.close()
			return nil, nil
		}
		response := answer(c.secret, challenge.Nonce)
		if c.wantsReserve {
			response = proto.AppendKeepAlive(response)
		}
		c.send(response)
		c.greeted, c.ready, in = true, !c.waitsForAdmission || !challenge.Full(), in[n:]
	}
	for c.greeted && len(in) > 0 {
		var r proto.Reply
		n, _ := proto.ParseReply(in, &r)
		if n == 0 {
			return nil, io.ErrUnexpectedEOF
		}
		if c.ready, in = true, in[n:]; r.Op != 0 {
			replies = append(replies, r)
		}
	}
	if c.socket.closed {
		c.ended, c.ready = true, false
	}
	return replies, nil
}
