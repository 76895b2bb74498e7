package admin

import (
	"net"
	"testing"
	"time"
)

type descriptorPool int

func (p *descriptorPool) ReturnDescriptor() { *p++ }
func (p *descriptorPool) BorrowDescriptor() bool {
	if *p == 0 {
		return false
	}
	*p--
	return true
}

func TestListenerBorrowsBeforeItEvicts(t *testing.T) {
	pipes, spare := &pipeServer{t: t, accepted: make(chan net.Conn, 1)}, descriptorPool(1)
	ln := BoundedListener(pipes, 1, &spare)
	accept := func() *boundedConn {
		pipes.dial()
		c, _ := ln.Accept()
		return c.(*boundedConn)
	}
	isOpen := func(c net.Conn) bool { return c.SetDeadline(time.Time{}) == nil }
	waiting := accept()
	end := waiting.exempt()
	first, second, third := accept(), accept(), accept()
	if !isOpen(waiting) || isOpen(first) || !isOpen(second) || spare != 0 {
		t.Errorf("open: waiting %v, first %v, second %v; %d spare", isOpen(waiting), isOpen(first), isOpen(second), spare)
	}
	if end(); isOpen(waiting) || !isOpen(second) {
		t.Errorf("open after the wait: waiting %v, second %v", isOpen(waiting), isOpen(second))
	}
	if third.exempt()(); !isOpen(third) || spare != 0 {
		t.Error("a connection that has finished waiting does not get its room back")
	}
	for _, c := range []net.Conn{first, second, third, third, waiting} {
		c.Close()
	}
	if spare != 1 {
		t.Errorf("%d descriptors were returned, want 1", spare)
	}
}

func TestAStormOfNewcomersEvictsAtMostAQuarterOfThoseWhoAreServed(t *testing.T) {
	const room = 8
	pipes := &pipeServer{t: t, accepted: make(chan net.Conn, 1)}
	ln := BoundedListener(pipes, room, nil)
	var conns []net.Conn
	for i := range 10 * room {
		pipes.dial()
		c, _ := ln.Accept()
		if conns = append(conns, c); i < room {
			_ = c.SetWriteDeadline(time.Unix(1, 0)) // nobody reads
			_, _ = c.Write([]byte("an answer"))
		}
	}
	for i, c := range conns {
		wantOpen := i >= room/4 && i < room || i >= len(conns)-room/4
		if isOpen := c.SetDeadline(time.Time{}) == nil; isOpen != wantOpen {
			t.Errorf("connection %d is open: %t", i, isOpen)
		}
	}
}
