package loop

import (
	"fmt"
	"net"
	"slices"

	"ticketing/loop/internal/socket"
	"ticketing/loop/transport"
)

// listenerKind is one of the ports for clients.
type listenerKind uint8

const (
	plainListener listenerKind = iota
	tlsListener
	wire3Listener
	wire3TLSListener
	listenerKinds
)

const peerPort = "the peer port"

type port struct {
	kind     listenerKind
	address  string
	name     string
	protocol *protocol
	admit    func(net.Conn, *protocol)
}

// clientPorts returns those that are configured.
func (s *Server) clientPorts() []port {
	ports := []port{
		{plainListener, s.cfg.Listen, "the client port", protocolWire2(false), s.admitPlain},
		{tlsListener, s.cfg.ListenTLS, "the TLS client port", protocolWire2(true), s.admitTLS},
	}
	if w := s.cfg.Wire3; w != nil {
		ports = append(ports,
			port{wire3Listener, w.Listen, "the port for wire 3", protocolWire3(w), s.admitPlain},
			port{wire3TLSListener, w.ListenTLS, "the TLS port for wire 3", protocolWire3(w), s.admitTLS})
	}
	return slices.DeleteFunc(ports, func(p port) bool { return p.address == "" })
}

// checkPortsFree lets a start fail before it writes anything. Each start is counted in the
// store, and the other members reject a store with too many starts that they have not seen. A
// supervisor that retries all night on a busy port would cause just that.
func (s *Server) checkPortsFree() error {
	ports := s.clientPorts()
	if s.cfg.Transport != nil {
		ports = append(ports, port{address: s.cfg.Transport.Listen, name: peerPort})
	}
	for _, p := range ports {
		if err := TryPort(p.address); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
	}
	return nil
}

// TryPort returns why a server could not listen at address. It resets a client that connects meanwhile,
// which a plain listener might leave waiting for a greeting.
func TryPort(address string) error {
	ln, err := socket.Listen(address, &clientTimeouts)
	if err != nil {
		return err
	}
	_ = ln.Close() // nothing was accepted
	return nil
}

func (s *Server) listen() (err error) {
	for _, p := range s.clientPorts() {
		if s.listeners[p.kind], err = socket.Listen(p.address, &clientTimeouts); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
	}
	return nil
}

func (s *Server) listenForMembers() (err error) {
	if s.cfg.Transport == nil {
		return nil
	}
	s.transport, err = transport.Listen(s.cfg.Transport, s.cfg.Limits.Peer, transport.Driver{
		Sequencer:   s.cfg.Sequencer,
		Call:        s.driver.calls.add,
		Drive:       func() { s.driver.drive(nil) },
		Poll:        s.enrolMember,
		ServeTunnel: s.serveGateway,
		ReadChunk:   s.cfg.Store.ReadChunk,
		Fail:        s.life.end,
		Log:         s.cfg.Log,
		Metrics:     s.cfg.Metrics,
		Clock:       s.cfg.Clock,
	})
	if err != nil {
		return fmt.Errorf("%s: %w", peerPort, err)
	}
	s.driver.transport = s.transport
	return nil
}

func (s *Server) startAccepting() {
	s.running.Go(s.acceptLocalGateway)
	for _, p := range s.clientPorts() {
		for range acceptors {
			s.running.Go(func() {
				socket.Accept(s.listeners[p.kind], s.cfg.Log, func(nc net.Conn) { p.admit(nc, p.protocol) })
			})
		}
	}
}

// Addr is where clients connect to: without TLS, unless there is no such port. Any goroutine.
func (s *Server) Addr() net.Addr {
	if plain := s.AddrPlain(); plain != nil {
		return plain
	}
	return s.AddrTLS()
}

// AddrPlain is where clients connect to without TLS; nil if they can't. Any goroutine.
func (s *Server) AddrPlain() net.Addr { return s.addr(plainListener) }

// AddrTLS is where clients connect to over TLS; nil if they can't. Any goroutine.
func (s *Server) AddrTLS() net.Addr { return s.addr(tlsListener) }

// AddrWire3 is where wire 3 clients connect to; nil if they can't. Any goroutine.
func (s *Server) AddrWire3() net.Addr { return s.addr(wire3Listener) }

// AddrWire3TLS is where wire 3 clients connect to over TLS; nil if they can't. Any goroutine.
func (s *Server) AddrWire3TLS() net.Addr { return s.addr(wire3TLSListener) }

func (s *Server) addr(kind listenerKind) net.Addr {
	if s.listeners[kind] == nil {
		return nil
	}
	return s.listeners[kind].Addr()
}
