package admin

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"
)

// serveLoopback starts the HTTP server on a real port.
func serveLoopback(t *testing.T) (address string) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := Server(Handler(Config{}))
	go server.Serve(BoundedListener(ln, ConnsReserved, nil))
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
	address := serveLoopback(t)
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
	for range ConnsReserved {
		nc, in := come()
		_ = nc.(*net.TCPConn).CloseWrite()
		_, _ = in.ReadByte() // it has ended on both sides
	}
	for range ConnsReserved - 1 {
		come()
	}
	if n, err := oldest.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the oldest of too many: %d, %v", n, err)
	}
	if err := asksHealth(second, secondIn); err != nil {
		t.Errorf("the second oldest: %v", err)
	}
}
