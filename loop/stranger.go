package loop

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"regexp"
	"syscall"

	"ticketing/proto"
)

// What the log says of those who come to a port that is not for them, or with a
// secret that is not ours.
const (
	speaksHTTP = "HTTP request on a lock client port; use the --http address"
	speaksTLS  = "TLS handshake on the plaintext port; use the --listen-tls address"
	speaksElse = "unknown protocol on a lock client port"

	showsNone    = "client authentication failed: no secret given"
	showsSome    = "client authentication failed: client sent a secret, but the server has none configured"
	showsAnother = "client authentication failed: wrong secret"

	meansSingle         = "protocol version 3 client expects a standalone server; give it the cluster's fingerprint (ticketd version --data-dir)"
	speaksWire2         = "protocol version 2 client on the version 3 port"
	showsSomeOrOther    = "client authentication failed: wrong fingerprint, or a secret that the server does not require"
	showsAnotherOrOther = "client authentication failed: wrong fingerprint or wrong secret"

	noTLS      = "plaintext client on the TLS port; use the --listen address"
	silentTLS  = "TLS handshake timed out; plaintext clients must use the --listen address"
	refusesTLS = "client rejected the server's certificate"
	leavesTLS  = "client disconnected during the TLS handshake; it may not trust the server's certificate"
	failsTLS   = "TLS handshake failed"
)

// tellStranger logs one of them now and then.
func (s *Server) tellStranger(why, client string, err error) {
	s.look()
	if s.now < s.nextTelling {
		return
	}
	s.nextTelling = after(s.now, tellInterval)
	attrs := []slog.Attr{slog.String("client", client)}
	if err != nil {
		attrs = append(attrs, slog.Any("error", err))
	}
	s.cfg.Log.LogAttrs(context.Background(), slog.LevelWarn, why, attrs...)
}

var httpRequest = regexp.MustCompile(`^(GET|HEAD|POST|PUT|DELETE|CONNECT|OPTIONS|TRACE|PATCH|PRI) `)

// tlsHello is how a TLS connection begins: with the type and the version of its first
// record. The type alone is how one in 256 digests begins.
var tlsHello = regexp.MustCompile(`^\x16\x03[\x00-\x04]`)

// notOurs says what somebody speaks whose first bytes are no answer to a challenge.
func notOurs(b []byte) string {
	switch {
	case httpRequest.Match(b):
		return speaksHTTP
	case tlsHello.Match(b):
		return speaksTLS
	}
	return speaksElse
}

// wrongSecret says what is wrong with an answer to the challenge.
func wrongSecret(c *conn, answer []byte, secrets [][]byte) string {
	switch {
	case len(secrets) == 0:
		return showsSome
	case proto.CheckDigest(nil, c.random[:], answer):
		return showsNone
	}
	return showsAnother
}

// notByTLS says why a handshake has come to nothing; empty for somebody who has
// gone without a word, as those do who only look whether the port is open. begun
// says that the client had begun to speak TLS.
func notByTLS(err error, begun bool) string {
	var header tls.RecordHeaderError
	var op *net.OpError
	switch {
	case errors.As(err, &header) && isHTTP(&header):
		return speaksHTTP
	case errors.As(err, &header):
		return noTLS
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return silentTLS
	case errors.As(err, &op) && op.Op == alertReceived:
		return refusesTLS
	case isEnd(err) && begun:
		return leavesTLS
	case isEnd(err):
		return ""
	}
	return failsTLS
}

// isEnd reports whether a connection was merely ended.
func isEnd(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// alertReceived is how crypto/tls names the operation that failed because the other
// side has sent an alert.
const alertReceived = "remote error"

// isHTTP reports whether the bytes in the place of a record are those of an HTTP
// request.
func isHTTP(e *tls.RecordHeaderError) bool {
	switch string(e.RecordHeader[:]) {
	case "GET /", "HEAD ", "POST ", "PUT /", "OPTIO":
		return true
	}
	return false
}

// httpAnswer is for browsers on the port for TLS. On the port without, the
// challenge comes first, and no answer would be understood.
const httpAnswer = "HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n" +
	"This is the TLS port for lock clients. For HTTP, use the server's --http address.\n"
