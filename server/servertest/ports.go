package servertest

import (
	"net"
	"sync"
)

// freeAddrs returns different addresses on which nobody listens right now.
func freeAddrs(count int) (addrs []string, err error) {
	for range count {
		listener, err := net.Listen("tcp", anyPort)
		if err != nil {
			return nil, err
		}
		defer listener.Close() // only at the end, or the system could offer its port again
		addrs = append(addrs, listener.Addr().String())
	}
	return addrs, nil
}

// reservedPorts keeps the ports of stopped servers, and hangs up on whoever connects. Clients
// go on dialling them. If the system gave one to the server of a parallel test, they would
// get locks from that server instead of seeing the outage.
type reservedPorts struct {
	listeners []net.Listener
	accepting sync.WaitGroup
}

func (r *reservedPorts) add(addrs ...string) {
	for _, addr := range addrs {
		listener, err := net.Listen("tcp", addr)
		if err != nil {
			continue // taken in the instant since the stop, most likely by an outgoing connection
		}
		r.listeners = append(r.listeners, listener)
		r.accepting.Go(func() {
			for {
				conn, err := listener.Accept()
				if err != nil {
					return
				}
				_ = conn.Close()
			}
		})
	}
}

func (r *reservedPorts) close() {
	for _, listener := range r.listeners {
		_ = listener.Close()
	}
	r.listeners = nil
	r.accepting.Wait()
}
