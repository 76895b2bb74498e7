package client

import (
	"crypto/tls"
	"net"
	"sync"
)

// recordSocket is the socket beneath TLS. It lets a lone caller write without blocking, as on a plain
// connection. TLS cannot take back a record that it has encrypted, so what the socket refuses is kept here.
type recordSocket struct {
	*net.TCPConn
	direct *directWriter

	mu          sync.Mutex // TLS also writes by itself, when it reads or closes
	nonblocking bool
	unsent      []byte
}

// beneathTLS returns nc as a recordSocket, or unchanged if it allows no direct writes.
func beneathTLS(nc net.Conn) net.Conn {
	if direct := newDirectWriter(nc); direct != nil {
		return &recordSocket{TCPConn: nc.(*net.TCPConn), direct: direct}
	}
	return nc
}

// recordSocketOf returns nil unless nc is TLS on a recordSocket.
func recordSocketOf(nc net.Conn) (s *recordSocket) {
	if secure, ok := nc.(*tls.Conn); ok {
		s, _ = secure.NetConn().(*recordSocket)
	}
	return s
}

// Write sends records, behind those that are unsent.
func (s *recordSocket) Write(records []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.nonblocking {
		taken := 0
		if len(s.unsent) == 0 {
			taken = s.direct.write(records)
		}
		s.unsent = append(s.unsent, records[taken:]...)
		return len(records), nil
	}
	if err := s.flushLocked(); err != nil {
		return 0, err
	}
	return s.TCPConn.Write(records)
}

// setNonblocking also reports whether somebody has to call flush.
func (s *recordSocket) setNonblocking(on bool) (hasUnsent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nonblocking = on
	return len(s.unsent) > 0
}

// flush waits until the socket has taken the unsent records.
func (s *recordSocket) flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.flushLocked()
}

func (s *recordSocket) flushLocked() error {
	if len(s.unsent) == 0 {
		return nil
	}
	n, err := s.TCPConn.Write(s.unsent)
	s.unsent = s.unsent[n:]
	return err
}
