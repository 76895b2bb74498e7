package client

import (
	"context"
	"io"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/proto"
	"ticketing/test/kit/require"
)

// starvedConn belongs to a process that needs lag to get round to reading. Until then the bytes wait in a real socket.
type starvedConn struct {
	net.Conn
	lag      *atomic.Int64 // a time.Duration
	socket   *os.File
	arrivals chan arrival
}

type arrival struct {
	bytes int
	at    time.Time
}

func starve(t *testing.T, nc net.Conn, lag *atomic.Int64) (net.Conn, error) {
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	c := starvedConn{nc, lag, os.NewFile(uintptr(pair[0]), "socket"), make(chan arrival, 100)}
	t.Cleanup(func() { c.socket.Close() })
	go func() {
		defer close(c.arrivals)
		defer syscall.Close(pair[1])
		buffer := make([]byte, 1024)
		for n, err := nc.Read(buffer); err == nil; n, err = nc.Read(buffer) {
			if _, err := syscall.Write(pair[1], buffer[:n]); err != nil {
				t.Error(err)
			}
			c.arrivals <- arrival{n, time.Now()}
		}
	}()
	return c, nil
}

func (c starvedConn) SyscallConn() (syscall.RawConn, error) { return c.socket.SyscallConn() }

func (c starvedConn) Read(b []byte) (int, error) {
	next, open := <-c.arrivals
	if !open {
		return 0, io.EOF
	}
	time.Sleep(time.Until(next.at.Add(time.Duration(c.lag.Load()))))
	return io.ReadFull(c.socket, b[:next.bytes])
}

// withStarvedHolder runs test with a client that holds a lock, is connected to every member, and from now on reads late.
func withStarvedHolder(t *testing.T, lag time.Duration, test func(t *testing.T, c *playedCluster)) {
	withCluster(t, func(t *testing.T, c *playedCluster) {
		var current atomic.Int64
		c.env.client.dialer = func(ctx context.Context, addr string) (net.Conn, error) {
			nc, err := c.env.dial(ctx, addr)
			if err != nil {
				return nil, err
			}
			return starve(t, nc, &current)
		}
		defer c.env.holdInBackground()()
		pass(allConnected)
		current.Store(int64(lag))
		test(t, c)
		current.Store(0)
		pass(lag)
	})
}

func TestAClientThatReadsLateDialsNobody(t *testing.T) {
	withStarvedHolder(t, answerTime+time.Second, func(t *testing.T, c *playedCluster) {
		pass(2 * time.Minute)
		c.wantDials(1, 1, 1)
	})
}

// lookCounter counts the looks at a socket for unread bytes.
type lookCounter struct {
	starvedConn
	looks *atomic.Int64
}

func (c lookCounter) SyscallConn() (syscall.RawConn, error) {
	c.looks.Add(1)
	return c.starvedConn.SyscallConn()
}

func TestAClientThatReadsLateLooksAtItsSocketOnceForAllLocks(t *testing.T) {
	withServer(t, func(t *testing.T, env *testEnv) {
		var lag, looks atomic.Int64
		env.client.dialer = func(ctx context.Context, addr string) (net.Conn, error) {
			starved, err := starve(t, require.Value(env.dial(ctx, addr)), &lag)
			if err != nil {
				return nil, err
			}
			return lookCounter{starved.(starvedConn), &looks}, nil
		}
		env.serve("a:1", new(thriftyServer).serve)
		wantAllHeld := env.holdMany()
		const lateBy = time.Second
		lag.Store(int64(answerTime + lateBy))
		looks.Store(0)
		pass(defaultPeriod + answerTime + lateBy - time.Millisecond)
		if got, want := looks.Load(), int64(lateBy/answerTimeMin); got != want {
			t.Errorf("%d looks for %d late renewals, want %d", got, manyLocks, want)
		}
		lag.Store(0)
		pass(time.Second)
		wantAllHeld()
	})
}

func TestAClientThatReadsLateLooksAtAnAnnouncementBeforeItDials(t *testing.T) {
	// The read falls between two of the search's looks at the socket.
	withStarvedHolder(t, 9*dialHeadStart/2, func(t *testing.T, c *playedCluster) {
		c.believe(1)
		for _, s := range c.open(1) {
			s.send(proto.AppendLeader(nil, c.names[1]))
		}
		synctest.Wait()
		c.kill(0)
		pass(furtherSpareDelayMin)
		c.wantDials(1, 1, 1)
	})
}
