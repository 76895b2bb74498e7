package client

import (
	"cmp"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"ticketing/proto"
)

func (c *conn) wakeWriter() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// write is the writer's goroutine. It sends all queued frames in one piece, and a keep-alive
// when it has been idle. Once the connection lingers, it closes the sending side and returns.
func (c *conn) write() {
	interval := forever
	if c.features.keepAlives {
		interval = keepAliveEvery
	}
	idle := time.NewTimer(interval)
	defer idle.Stop()
	var buf []byte
	for last := false; !last; idle.Reset(interval) {
		select {
		case <-c.ended:
			return
		case <-idle.C:
			buf = proto.AppendKeepAlive(buf[:0])
		case <-c.wake:
			c.mu.Lock()
			buf, c.out, last = c.out, buf[:0], c.linger != nil
			c.mu.Unlock()
		}
		_ = c.nc.SetWriteDeadline(time.Now().Add(writeTimeout)) // fails only if Write does
		if _, err := c.nc.Write(buf); err != nil {
			c.end(err)
			return
		}
	}
	if half, ok := c.nc.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite() // otherwise the linger timer closes both sides
	}
}

// read is the reader's goroutine.
func (c *conn) read() {
	buf := make([]byte, 0, readBufferBytes)
	for {
		n, err := c.readSome(buf[len(buf):cap(buf)])
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		buf = buf[:len(buf)+n]
		taken, fatal := c.receive(buf)
		if err := cmp.Or(fatal, err); err != nil {
			c.end(err)
			return
		}
		buf = buf[:copy(buf, buf[taken:])]
	}
}

// readSome fails with errSilent if the server's keep-alives stop. A server may send them
// only while the connection is idle in both directions, so the silence counts from our
// latest request too. Otherwise a client whose requests all wait would drop a healthy server.
func (c *conn) readSome(b []byte) (int, error) {
	if !c.features.keepAlives {
		return c.nc.Read(b)
	}
	for left := silenceLimit; left > 0; {
		_ = c.nc.SetReadDeadline(time.Now().Add(left)) // fails only if Read does
		if n, err := c.nc.Read(b); n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		left = c.latestCall().sentAt + silenceLimit - c.pool.client.now()
	}
	return 0, errSilent
}

// reset closes nc and discards what it has not sent. After an ordinary close, the system
// goes on sending. An acquire could then arrive after its repetition on another connection
// has been granted and released, and would hold the key for nobody.
func reset(nc net.Conn) {
	if secure, ok := nc.(*tls.Conn); ok {
		nc = secure.NetConn()
	}
	if tcp, ok := nc.(interface{ SetLinger(int) error }); ok {
		_ = tcp.SetLinger(0)
	}
	_ = nc.Close()
}
