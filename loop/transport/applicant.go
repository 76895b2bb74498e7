package transport

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"ticketing/loop/internal/socket"
	"ticketing/proto/peer"
)

// ApplicantPort is the peer port of a machine that has no store yet. It tells visitors so, and notes
// which members dial it. It is safe for concurrent use.
type ApplicantPort struct {
	cfg       *Config
	handshake time.Duration
	warnings  *rateLimitedLogger
	ln        net.Listener
	lobby     socket.Lobby
	running   sync.WaitGroup
	cancel    context.CancelFunc

	mu       sync.Mutex
	lastDial map[peer.Dialler]time.Time
}

// ListenAsApplicant opens the port. It uses only Self, TLS, Listen, ElectionTimeout, Meet and Dialled of cfg.
func ListenAsApplicant(cfg *Config, log *slog.Logger) (*ApplicantPort, error) {
	ln, err := socket.Listen(cfg.Listen, &tcpTimeouts)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &ApplicantPort{
		cfg: cfg, handshake: max(DefaultLimits().Handshake, cfg.ElectionTimeout), warnings: newRateLimitedLogger(log),
		ln: ln, lobby: socket.Lobby{Max: HandshakesMax}, cancel: cancel, lastDial: map[peer.Dialler]time.Time{},
	}
	p.running.Go(func() {
		socket.Accept(ln, log, func(nc net.Conn) {
			p.lobby.Enter(nc)
			p.running.Go(func() { p.serve(ctx, nc) })
		})
	})
	return p, nil
}

func (p *ApplicantPort) serve(ctx context.Context, nc net.Conn) {
	defer nc.Close()
	defer p.lobby.Leave(nc)
	defer context.AfterFunc(ctx, func() { _ = nc.Close() })()
	_ = nc.SetDeadline(time.Now().Add(p.handshake))
	secure, dialler, err := serverHandshake(nc, p.cfg, peer.ApplicantHandshake)
	host, _, _ := net.SplitHostPort(nc.RemoteAddr().String())
	switch {
	case err != nil && ctx.Err() == nil:
		p.warnings.warn(rejectedConnection, err, slog.String("from", host))
	case err == nil && dialler == nil && p.cfg.Meet != nil:
		p.answerPresence(nc, secure)
	case dialler != nil && p.cfg.Dialled != nil:
		dialler.Host = host
		p.cfg.Dialled(*dialler)
	case dialler != nil:
		dialler.Host = host
		p.mu.Lock()
		defer p.mu.Unlock()
		p.lastDial[*dialler] = time.Now()
	}
}

// Diallers returns the members that have dialled this port lately.
func (p *ApplicantPort) Diallers() []peer.Dialler {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.lastDial, func(_ peer.Dialler, at time.Time) bool { return time.Since(at) > diallerRemembered })
	return slices.Collect(maps.Keys(p.lastDial))
}

// Close returns when the port is free for the member's Transport.
func (p *ApplicantPort) Close() {
	p.cancel()
	_ = p.ln.Close()
	p.running.Wait()
}
