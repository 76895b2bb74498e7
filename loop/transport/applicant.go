package transport

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"time"

	"ticketing/loop/internal/socket"
	"ticketing/proto/peer"
)

// ApplicantPort is the peer port of a machine that has no store yet. It tells visitors so, and reports
// which members dial it. It is safe for concurrent use.
type ApplicantPort struct {
	cfg       *Config
	handshake time.Duration
	warnings  *rateLimitedLogger
	ln        net.Listener
	lobby     socket.Lobby
	running   sync.WaitGroup
	cancel    context.CancelFunc
}

// ListenAsApplicant opens the port. It uses only Self, TLS, Listen, ElectionTimeout, Meet and Dialled of cfg.
func ListenAsApplicant(cfg *Config, log *slog.Logger) (*ApplicantPort, error) {
	ln, err := socket.Listen(cfg.Listen, &tcpOptions)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &ApplicantPort{
		cfg: cfg, handshake: max(DefaultLimits().Handshake, cfg.ElectionTimeout), warnings: newRateLimitedLogger(log),
		ln: ln, lobby: socket.Lobby{Max: HandshakesMax}, cancel: cancel,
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
	case dialler != nil:
		dialler.Host = host
		p.cfg.Dialled(*dialler)
	}
}

// Close returns when the port is free for the member's Transport.
func (p *ApplicantPort) Close() {
	p.cancel()
	_ = p.ln.Close()
	p.running.Wait()
}
