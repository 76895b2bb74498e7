package loop

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"os"
	"regexp"
	"sync/atomic"

	"ticketing/consensus"
	"ticketing/internal/proxied"
	"ticketing/loop/internal/socket"
)

// Log messages about clients with the wrong port or the wrong secret.
const (
	speaksHTTP = "HTTP request on a lock client port; use the --http address"
	speaksTLS  = "TLS handshake on the plaintext port; use the --listen-tls address"
	speaksElse = "unknown protocol on a lock client port"

	showsNone    = "client authentication failed: no secret given"
	showsSome    = "client authentication failed: client sent a secret, but the server has none configured"
	showsAnother = "client authentication failed: wrong secret"

	meansSingle         = "wire 3 client expects a standalone server; give it the cluster's fingerprint (ticketd version --data-dir)"
	speaksWire2         = "wire 2 client on the wire 3 port"
	showsSomeOrOther    = "client authentication failed: wrong fingerprint, or a secret that the server does not require"
	showsAnotherOrOther = "client authentication failed: wrong fingerprint or wrong secret"

	untrustedProxy = proxied.WarningUntrusted
	badProxyHeader = proxied.WarningMalformed

	noTLS      = "plaintext client on the TLS port; turn on TLS in the client, or use a port without it"
	silentTLS  = "TLS handshake timed out; a plaintext client must turn on TLS, or use a port without it"
	refusesTLS = "client rejected the server's certificate"
	leavesTLS  = "client disconnected during the TLS handshake; it may not trust the server's certificate"
	failsTLS   = "TLS handshake failed"
)

// misdirectedLog logs the messages above. Such clients retry without end, so it writes at
// most one line in each authLogInterval. Any goroutine may use it.
type misdirectedLog struct {
	log   *slog.Logger
	clock func() consensus.MonotonicTime
	next  atomic.Uint64 // the time from which another line may be written
}

func (m *misdirectedLog) warn(why, client string, err error) {
	now, next := m.clock(), m.next.Load()
	if uint64(now) < next || !m.next.CompareAndSwap(next, uint64(after(now, authLogInterval))) {
		return
	}
	attrs := []slog.Attr{slog.String("client", client)}
	if err != nil {
		attrs = append(attrs, slog.Any("error", err))
	}
	m.log.LogAttrs(context.Background(), slog.LevelWarn, why, attrs...)
}

var httpRequest = regexp.MustCompile(`^(GET|HEAD|POST|PUT|DELETE|CONNECT|OPTIONS|TRACE|PATCH|PRI) `)

// tlsHello matches the type and version of a first TLS record. The type alone would match
// one digest in 256.
var tlsHello = regexp.MustCompile(`^\x16\x03[\x00-\x04]`)

// detectProtocol says what somebody speaks whose first bytes are no answer to a challenge.
func detectProtocol(b []byte) string {
	switch {
	case httpRequest.Match(b):
		return speaksHTTP
	case tlsHello.Match(b):
		return speaksTLS
	}
	return speaksElse
}

// tlsFailureReason explains a failed handshake. It is empty for a client that closed
// without sending, such as a port probe. begun says that the client had started TLS.
func tlsFailureReason(err error, begun bool) string {
	var header tls.RecordHeaderError
	switch {
	case errors.As(err, &header) && isHTTP(&header):
		return speaksHTTP
	case errors.As(err, &header) && proxied.ResemblesHeader(header.RecordHeader[:]):
		return untrustedProxy
	case errors.Is(err, proxied.ErrMalformed):
		return badProxyHeader
	case errors.As(err, &header):
		return noTLS
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return silentTLS
	case socket.Alert(err) != nil:
		return refusesTLS
	case socket.IsClosed(err) && begun:
		return leavesTLS
	case socket.IsClosed(err):
		return ""
	}
	return failsTLS
}

// isHTTP reports whether the bytes received instead of a record are those of an HTTP
// request.
func isHTTP(e *tls.RecordHeaderError) bool {
	switch string(e.RecordHeader[:]) {
	case "GET /", "HEAD ", "POST ", "PUT /", "OPTIO":
		return true
	}
	return false
}

// httpAnswer is for browsers on the TLS port. On the plain port the challenge comes first,
// so they could not parse it.
const httpAnswer = "HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n" +
	"This is the TLS port for lock clients. For HTTP, use the server's --http address.\n"
