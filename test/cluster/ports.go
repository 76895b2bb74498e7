package cluster

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"syscall"
)

const (
	// firstPort and lastPort are where free ports are looked for: below those
	// that the system gives to connections, so that none of them takes the
	// port of a program that is down.
	firstPort = 20000
	lastPort  = 32000

	// portTries bounds the search for a free port.
	portTries = 1000

	// reserving is an unused loopback address. Binding a port there reserves that port on
	// 127.0.0.1.
	reserving = "127.0.0.2"
)

// reserved are the ports that this process has found, each kept by a listener.
var reserved struct {
	mu    sync.Mutex
	ports []net.Listener
}

// FreePorts finds ports on 127.0.0.1 for programs to listen on. They are the caller's
// until this process ends, also while no program listens there: whoever looks for
// ports in this way, in whatever process, finds others.
func FreePorts(count int) ([]int, error) {
	reserved.mu.Lock()
	defer reserved.mu.Unlock()
	var ports []int
	for range portTries {
		if len(ports) == count {
			return ports, nil
		}
		port := firstPort + rand.IntN(lastPort-firstPort)
		if own := reserve(port); own != nil {
			reserved.ports = append(reserved.ports, own)
			ports = append(ports, port)
		}
	}
	return nil, fmt.Errorf("no %d free ports on loopback between %d and %d", count, firstPort, lastPort)
}

// reserve returns what keeps a port from all others, nil if somebody has it.
func reserve(port int) net.Listener {
	own, err := listen(reserving, port)
	if err != nil {
		return nil
	}
	// A process that is started meanwhile would keep this listener open until its exec.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	ln, err := listen("127.0.0.1", port)
	if err != nil {
		_ = own.Close()
		return nil
	}
	_ = ln.Close()
	return own
}

func listen(host string, port int) (net.Listener, error) {
	return net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
}
