package loop

import (
	"crypto/tls"
	"errors"
	"log/slog"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/consensus"
	"ticketing/node"
	"ticketing/proto"
	"ticketing/proto/wire3"
)

// Replica is what a Server drives: the methods of node.Node that it calls, all
// of them on the event loop's goroutine.
type Replica interface {
	Open(node.Via) node.Conn
	Request(node.Conn, *proto.Request)
	Refuse(node.Conn, proto.Reason)
	Gone(c node.Conn, unsent []byte)
	// For connections on wire 3, in the place of Request and Refuse.
	Request3(node.Conn, *wire3.Request)
	Refuse3(c node.Conn, request uint64, code wire3.Code)
	Delivered(c node.Conn, left int)
	Persisted(seq uint64)
	Drain()
	Flush(now consensus.Mono, out *node.Output)

	// Only where there are other members.
	Hello() (consensus.Hello, bool)
	Meet(h *consensus.Hello, p node.Program) error
	Admits(h *consensus.Hello) bool
	Message(from consensus.NodeID, m *consensus.Message)
	Connected(to consensus.NodeID)
	Lost(from consensus.NodeID)
	ChunkRead(r consensus.ChunkRead, data []byte)
}

// Store makes writes durable.
type Store interface {
	// Write returns once all of ws is durable. After an error nothing is known
	// about them: the server ends and never tries again.
	Write(ws []consensus.Write) error
	// ReadChunk returns a stored chunk of a snapshot. The error is a
	// fs.ErrNotExist if that has been dropped since; after any other the server
	// ends. Any goroutine may call it, also during a Write.
	ReadChunk(gen uint64, index uint32) ([]byte, error)
}

// Config is what a Server is made of.
type Config struct {
	Replica Replica
	// Store is nil where nothing has to survive the process.
	Store Store
	// WriteOnLoop makes the loop itself wait for the store. That is faster, and
	// right only for a member that is alone: others would miss its heartbeats.
	WriteOnLoop bool

	// Peers is nil where there are no other members.
	Peers *Peers

	// Listen and ListenTLS are host:port. ListenTLS, which wants TLS, may be
	// empty.
	Listen    string
	ListenTLS string
	// Wire3 is nil where nobody is to come by that.
	Wire3 *Wire3
	// TLS is asked for each connection, on any goroutine.
	TLS func() *tls.Config
	// Secrets are what clients may prove to know. No function or no secrets: only
	// clients without one are let in. It is asked for each client, on the loop.
	Secrets func() [][]byte
	// MaxConns is at least 1 and at most what MaxConns() returned.
	MaxConns int
	Limits   Limits

	Log     *slog.Logger
	Metrics *metrics.Set
	// Clock is BootClock but in tests.
	Clock func() consensus.Mono
}

// Wire3 is the entrance for clients on wire 3.
type Wire3 struct {
	// Listen and ListenTLS are host:port, or empty, but not both. ListenTLS wants
	// Config.TLS.
	Listen    string
	ListenTLS string
	// Mode, Slot and Fingerprint are what this server is to such clients.
	Mode        wire3.Mode
	Slot        uint8
	Fingerprint wire3.Fingerprint
}

// secrets are those of this moment.
func (c *Config) secrets() [][]byte {
	if c.Secrets == nil {
		return nil
	}
	return c.Secrets()
}

func (c *Config) wantsTLS() bool {
	return c.ListenTLS != "" || c.Wire3 != nil && c.Wire3.ListenTLS != ""
}

func (c *Config) check() error {
	switch {
	case c.MaxConns < 1:
		return errors.New("the limit on connections is below 1")
	case c.wantsTLS() != (c.TLS != nil):
		return errors.New("a TLS address and a TLS certificate must be set together")
	case c.Peers != nil && (c.Store == nil || c.WriteOnLoop):
		return errors.New("a cluster member requires a store with asynchronous writes")
	}
	return c.Limits.check()
}
