package cluster

import (
	"errors"
	"syscall"
	"testing"
)

// A port is free, and nobody else finds it, though no program listens there yet.
func TestPortsAreFreeAndUnique(t *testing.T) {
	ports, err := FreePorts(15)
	if err != nil {
		t.Fatal(err)
	}
	for _, port := range ports {
		if own := reserve(port); own != nil {
			own.Close()
			t.Errorf("port %d is found again", port)
		}
		ln, err := listen("127.0.0.1", port)
		if err != nil {
			t.Fatalf("port %d: %v", port, err)
		}
		defer ln.Close() // so that a second one of the same number fails
	}
}

// A child process can hold a copy of the probe's socket when the port is handed out.
func TestAnOpenProbeLeavesThePortFreeButFindsAListener(t *testing.T) {
	ports, err := FreePorts(1)
	if err != nil {
		t.Fatal(err)
	}
	fd, err := probe(ports[0])
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(fd)
	ln, err := listen("127.0.0.1", ports[0])
	if err != nil {
		t.Fatalf("the open probe keeps a program from listening: %v", err)
	}
	defer ln.Close()
	if _, err := probe(ports[0]); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("probing a port with a listener: %v, want %v", err, syscall.EADDRINUSE)
	}
}
