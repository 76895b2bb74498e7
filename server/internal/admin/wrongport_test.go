package admin

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"testing"
	"time"
)

// greeted is an HTTP server behind a WrongPortListener.
func greeted(t *testing.T) (address string) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := Server(Handler(Config{}))
	go server.Serve(WrongPortListener(ln, nil, []byte("elsewhere\n"), func(net.Addr) {}))
	t.Cleanup(func() { server.Close(); ln.Close() })
	return ln.Addr().String()
}

func reach(t *testing.T, address string) net.Conn {
	t.Helper()
	nc, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nc.Close() })
	_ = nc.SetDeadline(time.Now().Add(30 * time.Second))
	return nc
}

// A lock client waits for the server's first line, and gets one that it understands. A
// browser that connected ahead of time must fail to send its request: only then does
// it retry, instead of taking that line for the response.
func TestSilentConnectionIsGreetedAndReset(t *testing.T) {
	address := greeted(t)
	nc := reach(t, address)
	if got, err := io.ReadAll(nc); string(got) != "elsewhere\n" {
		t.Errorf("%q, %v", got, err)
	}
	if _, err := fmt.Fprint(nc, "GET / HTTP/1.1\r\nHost: x\r\n\r\n"); err == nil {
		t.Error("a late request could still be sent")
	}
}

// pausedConn is read first after its deadline, as when the server was suspended.
type pausedConn struct {
	net.Conn
	resumed bool
}

func (c *pausedConn) Read(b []byte) (int, error) {
	if !c.resumed {
		c.resumed = true
		return 0, os.ErrDeadlineExceeded
	}
	return copy(b, "GET"), nil
}

func TestARequestThatArrivedDuringAPauseOfTheServerIsRead(t *testing.T) {
	nc, other := net.Pipe()
	other.Close() // a greeting must not block
	c := &wrongPortConn{boundedConn: &boundedConn{Conn: &pausedConn{Conn: nc}}, listener: &wrongPortListener{report: func(net.Addr) {}}}
	if n, err := c.Read(make([]byte, 10)); n != len("GET") || err != nil {
		t.Errorf("read %d bytes, %v", n, err)
	}
}

// asksHealth requests /healthz on a connection that stays open.
func asksHealth(nc net.Conn, in *bufio.Reader) error {
	fmt.Fprint(nc, "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n") // it may have been ended
	answer, err := http.ReadResponse(in, nil)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, answer.Body)
	return err
}

// Idle connections use a bounded number of descriptors: a new one evicts the oldest, and
// closed ones do not count.
func TestConnectionsAreBounded(t *testing.T) {
	address := greeted(t)
	come := func() (net.Conn, *bufio.Reader) {
		nc := reach(t, address)
		in := bufio.NewReader(nc)
		if err := asksHealth(nc, in); err != nil {
			t.Fatal(err)
		}
		return nc, in
	}
	oldest, _ := come()
	second, secondIn := come()
	for range connsReserved {
		nc, in := come()
		_ = nc.(*net.TCPConn).CloseWrite()
		_, _ = in.ReadByte() // it has ended on both sides
	}
	for range connsReserved - 1 {
		come()
	}
	if n, err := oldest.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the oldest of too many: %d, %v", n, err)
	}
	if err := asksHealth(second, secondIn); err != nil {
		t.Errorf("the second oldest: %v", err)
	}
}
