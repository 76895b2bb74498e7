package loop

import (
	"fmt"
	"net"
	"slices"

	"ticketing/node"
)

// entrance is one of the ports for clients.
type entrance uint8

const (
	plainEntrance entrance = iota
	tlsEntrance
	wire3Entrance
	wire3TLSEntrance
	entrances
)

// port is one that clients come to.
type port struct {
	at      entrance
	address string
	what    string
	admit   func(net.Conn)
}

// clientPorts are those that are wanted.
func (s *Server) clientPorts() []port {
	ports := []port{
		{plainEntrance, s.cfg.Listen, "the client port", s.admitPlain(node.ViaPlain)},
		{tlsEntrance, s.cfg.ListenTLS, "the TLS client port", s.admitTLS(node.ViaTLS)},
	}
	if w := s.cfg.Wire3; w != nil {
		ports = append(ports,
			port{wire3Entrance, w.Listen, "the port for protocol version 3", s.admitPlain(node.ViaWire3)},
			port{wire3TLSEntrance, w.ListenTLS, "the TLS port for protocol version 3", s.admitTLS(node.ViaWire3)})
	}
	return slices.DeleteFunc(ports, func(p port) bool { return p.address == "" })
}

// tryPorts opens each port for a moment. Who can't have one ends before anything is
// written: other members refuse a store that remembers too many starts which they
// have not heard of, and a supervisor may try again all night.
func (s *Server) tryPorts() error {
	ports := s.clientPorts()
	if s.peers != nil {
		ports = append(ports, port{address: s.cfg.Peers.Listen, what: peerPort})
	}
	for _, p := range ports {
		ln, err := listen(p.address, &clientPatiences)
		if err != nil {
			return fmt.Errorf("%s: %w", p.what, err)
		}
		_ = ln.Close()
	}
	return nil
}

// startListening opens the ports.
func (s *Server) startListening() error {
	for _, p := range s.clientPorts() {
		if err := s.startListener(p.at, p.address, p.admit); err != nil {
			return fmt.Errorf("%s: %w", p.what, err)
		}
	}
	return nil
}

func (s *Server) startListener(at entrance, address string, admit func(net.Conn)) error {
	ln, err := listen(address, &clientPatiences)
	if err != nil {
		return err
	}
	s.ports[at] = ln
	for range acceptors {
		s.accepting.Go(func() { s.accept(ln, admit) })
	}
	return nil
}

// Addr is where clients connect to. Any goroutine.
func (s *Server) Addr() net.Addr { return s.addr(plainEntrance) }

// AddrTLS is where clients connect to by TLS; nil if they can't. Any goroutine.
func (s *Server) AddrTLS() net.Addr { return s.addr(tlsEntrance) }

// AddrWire3 is where clients on wire 3 connect to; nil if they can't. Any goroutine.
func (s *Server) AddrWire3() net.Addr { return s.addr(wire3Entrance) }

// AddrWire3TLS is where clients on wire 3 connect to by TLS; nil if they can't. Any
// goroutine.
func (s *Server) AddrWire3TLS() net.Addr { return s.addr(wire3TLSEntrance) }

func (s *Server) addr(at entrance) net.Addr {
	if s.ports[at] == nil {
		return nil
	}
	return s.ports[at].Addr()
}
