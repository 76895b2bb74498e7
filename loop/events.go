package loop

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/panjf2000/gnet/v2"
)

// events is what gnet calls, all of it on the loop's goroutine.
type events struct {
	gnet.BuiltinEventEngine
	s *Server
}

// bell is the context of the one connection that is no client: gnet gives
// access to its loop only through a connection, and the loop has work before
// the first client comes.
type bell struct{ ready chan gnet.EventLoop }

func (e *events) OnOpen(g gnet.Conn) ([]byte, gnet.Action) {
	switch c := g.Context().(type) {
	case *bell:
		c.ready <- g.EventLoop()
		return nil, gnet.None
	case *outgoing:
		return e.s.peerOpened(c, g), gnet.None
	case *incoming:
		e.s.peerCame(c, g)
		return nil, gnet.None
	default:
		e.s.conns.Add(1)
		return e.s.opened(c.(*conn), &plain{sock: g}), gnet.None
	}
}

func (e *events) OnTraffic(g gnet.Conn) gnet.Action {
	c, ok := g.Context().(*conn)
	if !ok {
		return e.peerTraffic(g)
	}
	e.s.rounds.looked()
	b, _ := g.Peek(-1)
	used, closeNow := e.s.take(c, b)
	if used > 0 { // Discard(0) would discard everything
		_, _ = g.Discard(used)
	}
	if closeNow {
		return gnet.Close
	}
	if e.s.taken >= roundBytesMax {
		e.s.round()
	}
	return gnet.None
}

// peerTraffic is OnTraffic for connections between members. They take all there
// is, so that gnet never has to put a large message together.
func (e *events) peerTraffic(g gnet.Conn) gnet.Action {
	e.s.rounds.looked()
	e.s.look()
	b, _ := g.Next(-1)
	switch c := g.Context().(type) {
	case *outgoing:
		if c.answered(b) {
			return gnet.Close
		}
	case *incoming:
		e.s.heard(c, b)
	}
	if e.s.taken >= roundBytesMax {
		e.s.round()
	}
	return gnet.None
}

func (e *events) OnClose(g gnet.Conn, _ error) gnet.Action {
	switch c := g.Context().(type) {
	case *bell:
		e.s.bellFell.Store(true)
		e.s.end(errors.New("event loop stopped unexpectedly; see earlier log messages"))
	case *outgoing:
		e.s.peerLost(c)
	case *incoming:
		e.s.peerWent(c)
	default:
		e.s.gone(c.(*conn))
		e.s.conns.Add(-1)
	}
	return gnet.None
}

// gnetLog hands gnet's log lines to ours.
type gnetLog struct{ log *slog.Logger }

func (l gnetLog) Debugf(format string, args ...any) { l.log.Debug(fmt.Sprintf(format, args...)) }
func (l gnetLog) Infof(format string, args ...any)  { l.log.Debug(fmt.Sprintf(format, args...)) }
func (l gnetLog) Warnf(format string, args ...any)  { l.log.Warn(fmt.Sprintf(format, args...)) }
func (l gnetLog) Errorf(format string, args ...any) { l.log.Error(fmt.Sprintf(format, args...)) }

// Fatalf is not called on Linux.
func (l gnetLog) Fatalf(format string, args ...any) {
	panic("BUG: gnet: " + fmt.Sprintf(format, args...))
}
