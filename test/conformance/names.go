package main

import (
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

const nameServerIP = "127.0.0.1"

// record is what the name server says about a name. Without addresses, the name does not exist.
type record struct {
	addresses []netip.Addr
	delay     time.Duration
}

// nameServer answers the lookups of all adapters. Its answers may not be cached.
type nameServer struct {
	socket  net.PacketConn
	records sync.Map // from a name without the final dot to its record
}

func startNameServer(address string) (*nameServer, error) {
	socket, err := net.ListenPacket("udp", address)
	if err != nil {
		return nil, err
	}
	n := &nameServer{socket: socket}
	go n.serve()
	return n, nil
}

func (n *nameServer) set(name string, r record) { n.records.Store(name, r) }

func (n *nameServer) close() { _ = n.socket.Close() }

func (n *nameServer) serve() {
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

func (n *nameServer) answer(query dnsmessage.Message) (dnsmessage.Message, time.Duration) {
	question := query.Questions[0]
	stored, _ := n.records.Load(strings.TrimSuffix(question.Name.String(), "."))
	r, _ := stored.(record)
	answer := dnsmessage.Message{
		Header:    dnsmessage.Header{ID: query.ID, Response: true, Authoritative: true, RecursionAvailable: true},
		Questions: query.Questions,
	}
	if len(r.addresses) == 0 {
		answer.RCode = dnsmessage.RCodeNameError
	}
	if question.Type != dnsmessage.TypeA {
		return answer, 0 // a resolver that asks for IPv6 and IPv4 in turn must not wait twice
	}
	for _, address := range r.addresses {
		answer.Answers = append(answer.Answers, dnsmessage.Resource{
			Header: dnsmessage.ResourceHeader{Name: question.Name, Class: dnsmessage.ClassINET},
			Body:   &dnsmessage.AResource{A: address.As4()},
		})
	}
	return answer, r.delay
}
