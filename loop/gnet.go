package loop

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"

	"github.com/panjf2000/gnet/v2"
	"golang.org/x/sys/unix"
)

// loopAnchor is the context of a connection that carries nothing. gnet gives access to
// its loop only through a connection, and there is work before the first client comes.
type loopAnchor struct{}

// enrolment is the context of a connection until gnet has opened it.
type enrolment struct {
	context any
	opened  bool
}

// start runs the loop. Each has an engine of its own, since gnet would otherwise choose
// the loop of a connection by itself.
func (l *ioLoop) start() error {
	engine, err := gnet.NewClient(l,
		gnet.WithNumEventLoop(1),
		gnet.WithReadBufferCap(readBytes),
		gnet.WithTCPNoDelay(gnet.TCPDelay), // leaves the socket alone; package net has set TCP_NODELAY
		gnet.WithLogger(gnetLog{l.log}))
	if err != nil {
		return err
	}
	if err := engine.Start(); err != nil {
		return err
	}
	l.engine = engine
	inner, outer, err := socketPair()
	if err != nil {
		return err
	}
	l.anchorPeer = outer
	return l.enrol(inner, loopAnchor{})
}

// stop closes the loop's connections, and returns when it has ended.
func (l *ioLoop) stop() {
	l.turns.setLoop(nil)
	if l.engine != nil {
		_ = l.engine.Stop()
	}
	if l.anchorPeer != nil {
		_ = l.anchorPeer.Close()
	}
	l.timer.stop()
}

// enrol hands a connection to the loop, and returns when the loop has a duplicate of its
// descriptor. It closes nc, whether it succeeds or not.
func (l *ioLoop) enrol(nc net.Conn, context any) error {
	ownZone(nc.LocalAddr())
	ownZone(nc.RemoteAddr())
	e := &enrolment{context: context}
	if _, err := l.engine.EnrollContext(nc, e); err != nil {
		return err
	}
	if !e.opened { // gnet has closed it and dropped the error
		return errors.New("epoll refused the socket; check free memory and fs.epoll.max_user_watches")
	}
	return nil
}

// ownZone gives an address its own copy of its zone. When a connection ends, gnet reuses
// that string as a buffer, although the whole process shares it.
func ownZone(a net.Addr) {
	if a, ok := a.(*net.TCPAddr); ok {
		a.Zone = strings.Clone(a.Zone)
	}
}

func socketPair() (a, b net.Conn, err error) {
	// macOS has no SOCK_CLOEXEC, so the lock keeps a child process from inheriting the sockets.
	syscall.ForkLock.RLock()
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err == nil {
		unix.CloseOnExec(fds[0])
		unix.CloseOnExec(fds[1])
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, nil, err
	}
	ends := [2]net.Conn{}
	for i, fd := range fds {
		f := os.NewFile(uintptr(fd), "anchor")
		c, errConn := net.FileConn(f) // has a descriptor of its own
		err = errors.Join(err, errConn, f.Close())
		ends[i] = c
	}
	return ends[0], ends[1], err
}

// gnetLog hands gnet's log lines to ours.
type gnetLog struct{ log *slog.Logger }

func (l gnetLog) Debugf(format string, args ...any) { l.log.Debug(fmt.Sprintf(format, args...)) }
func (l gnetLog) Infof(format string, args ...any)  { l.log.Debug(fmt.Sprintf(format, args...)) }
func (l gnetLog) Warnf(format string, args ...any)  { l.log.Warn(fmt.Sprintf(format, args...)) }
func (l gnetLog) Errorf(format string, args ...any) { l.log.Error(fmt.Sprintf(format, args...)) }

// Fatalf is not called on Linux or macOS.
func (l gnetLog) Fatalf(format string, args ...any) {
	panic("BUG: gnet: " + fmt.Sprintf(format, args...))
}
