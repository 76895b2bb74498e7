package loop

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"

	"ticketing/internal/handshakes"
	"ticketing/internal/traffic"
	"ticketing/loop/internal/admission"
	"ticketing/loop/transport"
	"ticketing/node"
)

// Server is a running replica with its clients.
type Server struct {
	cfg         Config
	metrics     *loopMetrics
	life        lifecycle
	drain       drain
	gate        gate
	misdirected misdirectedLog
	traffic     traffic.Meter
	relays      *relays
	driver      driver
	loops       []*ioLoop
	transport   *transport.Transport        // nil on a standalone server
	listeners   [listenerKinds]net.Listener // nil for a port that is not configured
	running     sync.WaitGroup              // acceptors and TLS handshakes
}

// lifecycle says whether the server has ended, after a graceful stop or a fatal error. Any
// goroutine may use it.
type lifecycle struct {
	// over is set and ctx is cancelled when the server ends. Nothing is answered after that,
	// and the cancellation starts shutDown.
	over   atomic.Bool
	ctx    context.Context
	cancel context.CancelFunc
	done   chan struct{} // closed when shutDown has finished
	err    error         // why the server ended; may be read once done is closed
	// loopExited is set when an event loop has ended, which it may do by itself after an error.
	loopExited atomic.Bool
}

// end stops the server. The first call decides the error.
func (l *lifecycle) end(err error) {
	if !l.over.Swap(true) {
		l.err = err
		l.cancel()
	}
}

// Start makes the replica's first writes durable, opens the ports, and returns while
// the server runs.
func Start(cfg Config) (*Server, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	s := newServer(cfg)
	for _, step := range []func() error{s.checkPortsFree, s.persistInitialWrites, s.startLoops, s.listen, s.listenForMembers} {
		if err := step(); err != nil {
			s.life.end(err)
			s.shutDown()
			return nil, err
		}
	}
	s.driver.drive(nil) // tells the edges who leads; until then they would refuse every request
	s.startAccepting()
	if s.transport != nil {
		s.transport.Start()
	}
	context.AfterFunc(s.life.ctx, s.shutDown)
	return s, nil
}

func newServer(cfg Config) *Server {
	s := &Server{cfg: cfg}
	s.life.ctx, s.life.cancel = context.WithCancel(context.Background())
	s.life.done = make(chan struct{})
	s.gate.registry = admission.Registry{Account: cfg.Account, Loads: cfg.Loads}
	if cfg.MaxConns >= reserveMinSlots {
		s.gate.registry.Reserve = reserveMax
	}
	s.gate.tls, s.gate.enrolments = handshakes.Config(cfg.TLS), make(chan struct{}, tlsEnrolmentsMax)
	descriptors, _ := ClientDescriptors() // the caller has reported any error
	s.gate.descriptors, s.gate.localGateway = max(descriptors, cfg.MaxConns), make(chan net.Conn)
	s.metrics = newLoopMetrics(cfg.Metrics, s)
	s.relays = newRelays(s)
	s.misdirected = misdirectedLog{log: cfg.Log, clock: cfg.Clock}
	s.gate.log, s.gate.metrics = cfg.Log, s.metrics
	s.driver = driver{
		sequencer: cfg.Sequencer, clock: cfg.Clock, limits: &s.cfg.Limits, life: &s.life, drain: &s.drain,
		metrics: &s.metrics.sequencer, disk: s.newDisk(), timer: newWakeTimer(s.driver.request),
	}
	for range cfg.IOLoops {
		s.loops = append(s.loops, s.newIOLoop())
	}
	return s
}

// persistInitialWrites makes the first entry of this process durable before anybody connects.
func (s *Server) persistInitialWrites() error {
	var out node.Output
	for {
		s.cfg.Sequencer.EndRound(s.cfg.Clock(), &out)
		if out.Err != nil || len(out.Writes) == 0 {
			return out.Err
		}
		if s.cfg.Store != nil {
			began := uptime()
			if err := s.cfg.Store.Write(out.Writes); err != nil {
				return fmt.Errorf("write to the data directory failed: %w", err)
			}
			s.metrics.disk.written(out.Writes, began, uptime())
		}
		s.cfg.Sequencer.Persisted(lastSeq(out.Writes))
	}
}

func (s *Server) startLoops() error {
	for _, l := range s.loops {
		if err := l.start(); err != nil {
			return fmt.Errorf("start an event loop: %w", err)
		}
	}
	return nil
}

// Done is closed when the server has ended.
func (s *Server) Done() <-chan struct{} { return s.life.done }

// Err may be called after Done. It returns nil if the server was asked to stop.
func (s *Server) Err() error { return s.life.err }

// shutDown takes down what Start has built, even if Start got only part of the way. It is step
// 7 of the graceful stop in drain.go.
func (s *Server) shutDown() {
	for _, ln := range s.listeners {
		if ln != nil {
			_ = ln.Close()
		}
	}
	s.driver.halt()
	if s.transport != nil {
		s.transport.Stop()
	}
	// These goroutines hand connections to the event loops, and would wait for ever for one
	// that has exited.
	if !s.life.loopExited.Load() {
		s.running.Wait()
		if s.transport != nil {
			s.transport.Wait()
		}
	}
	for _, l := range s.loops {
		l.stop()
	}
	s.relays.running.Wait() // the loops can begin no more
	s.driver.disk.stop()
	close(s.life.done)
}
