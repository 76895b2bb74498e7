// Package nameserver is a DNS server for tests, whose names a test can change at any time.
package nameserver

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// Record is what the server says about a name. Without addresses, the name does not exist.
type Record struct {
	Addresses []netip.Addr
	Delay     time.Duration
}

// Server answers lookups. Its answers may not be cached. It is safe for concurrent use.
type Server struct {
	socket  net.PacketConn
	records sync.Map // from a name without the final dot to its Record
}

// Start listens on a UDP address.
func Start(address string) (*Server, error) {
	socket, err := net.ListenPacket("udp", address)
	if err != nil {
		return nil, err
	}
	n := &Server{socket: socket}
	go n.serve()
	return n, nil
}

// Set changes what a name stands for.
func (n *Server) Set(name string, r Record) { n.records.Store(name, r) }

// Resolver returns a resolver that asks only this server.
func (n *Server) Resolver() *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", n.socket.LocalAddr().String())
	}}
}

// Close stops the server.
func (n *Server) Close() { _ = n.socket.Close() }

func (n *Server) serve() {
	for buffer := make([]byte, 1500); ; {
		size, asker, err := n.socket.ReadFrom(buffer)
		if err != nil {
			return
		}
		var query dnsmessage.Message
		if query.Unpack(buffer[:size]) != nil || len(query.Questions) != 1 {
			continue
		}
		answer, delay := n.answer(query)
		if packet, err := answer.Pack(); err == nil {
			time.AfterFunc(delay, func() { _, _ = n.socket.WriteTo(packet, asker) })
		}
	}
}

func (n *Server) answer(query dnsmessage.Message) (dnsmessage.Message, time.Duration) {
	question := query.Questions[0]
	stored, _ := n.records.Load(strings.TrimSuffix(question.Name.String(), "."))
	r, _ := stored.(Record)
	answer := dnsmessage.Message{
		Header:    dnsmessage.Header{ID: query.ID, Response: true, Authoritative: true, RecursionAvailable: true},
		Questions: query.Questions,
	}
	if len(r.Addresses) == 0 {
		answer.RCode = dnsmessage.RCodeNameError
	}
	if question.Type != dnsmessage.TypeA {
		return answer, 0 // a resolver that asks for IPv6 and IPv4 in turn must not wait twice
	}
	for _, address := range r.Addresses {
		answer.Answers = append(answer.Answers, dnsmessage.Resource{
			Header: dnsmessage.ResourceHeader{Name: question.Name, Class: dnsmessage.ClassINET},
			Body:   &dnsmessage.AResource{A: address.As4()},
		})
	}
	return answer, r.Delay
}
