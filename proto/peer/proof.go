package peer

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
)

// step is a position in the handshake. A proof is valid for one step only, which prevents
// reflection.
type step byte

const (
	diallerProves step = iota + 1
	acceptorAnswers
	diallerAnswers
)

// transcript is what both sides have seen. Each proof covers all of it.
type transcript struct {
	secrets  [][]byte
	channel  []byte // what binding returned
	dialler  []byte // its hello as it was sent
	acceptor []byte
	theirs   []byte // the secret of the latest proof that was read
}

// These separate the proofs from other uses of a secret, and TLS from plaintext.
const (
	purpose        = "ticketing members 1"
	purposeOverTLS = "ticketing members by TLS 1"
)

// binding returns the TLS channel binding, or nil without TLS. It keeps a man in the
// middle with a trusted certificate from relaying proofs.
func binding(c net.Conn) ([]byte, error) {
	secure, ok := c.(*tls.Conn)
	if !ok {
		return nil, nil
	}
	state := secure.ConnectionState()
	key, err := state.ExportKeyingMaterial("EXPORTER-ticketing-members", nil, sha256.Size)
	if err != nil {
		return nil, fmt.Errorf("TLS channel binding failed: %w", err)
	}
	return append([]byte(purposeOverTLS), key...), nil
}

// mac computes a proof. Its input is unambiguous because each hello contains its length.
func (t *transcript) mac(secret []byte, at step, reason []byte) []byte {
	h := hmac.New(sha256.New, secret)
	if t.channel == nil {
		h.Write([]byte(purpose))
	}
	h.Write(t.channel)
	h.Write([]byte{byte(at)})
	h.Write(t.dialler)
	h.Write(t.acceptor)
	h.Write(reason)
	return h.Sum(nil)
}

// noSecret is the key of members that have no secret.
var noSecret = []byte{}

func (t *transcript) ownSecret() []byte {
	if len(t.secrets) == 0 {
		return noSecret
	}
	return t.secrets[0]
}

// write sends a proof, with a reason if it is a rejection:
//
//	length of the reason 2 | reason | proof 32
func (t *transcript) write(c net.Conn, at step, reason string) error {
	w := []byte(truncate(reason))
	b := binary.BigEndian.AppendUint16(nil, uint16(len(w)))
	b = append(b, w...)
	b = append(b, t.mac(t.ownSecret(), at, w)...)
	_, err := c.Write(b)
	return err
}

// truncate limits a reason to reasonMax.
func truncate(reason string) string {
	return strings.ToValidUTF8(reason[:min(len(reason), reasonMax)], "")
}

// read verifies what write sent. It never returns an unauthenticated reason.
func (t *transcript) read(c net.Conn, at step) (reason string, err error) {
	var head [2]byte
	if got, err := io.ReadFull(c, head[:]); got == 0 {
		return "", missingProof(at, err)
	} else if err != nil {
		return "", unfinished(err)
	}
	n := int(binary.BigEndian.Uint16(head[:]))
	if n > reasonMax {
		return "", &RejectedError{Why: fmt.Sprintf("peer sent %d bytes before authenticating; the maximum is %d", n, reasonMax)}
	}
	b := make([]byte, n+sha256.Size)
	if _, err := io.ReadFull(c, b); err != nil {
		return "", unfinished(err)
	}
	if err := t.check(at, b[:n], b[n:]); err != nil {
		return "", err
	}
	return string(b[:n]), nil
}

// missingProof explains a proof that has not begun to arrive. An acceptor with another secret hangs up as soon as it has
// the dialler's proof, so only that may point to the secret. A dialler that refuses the acceptor's proof hangs up too,
// but is then dialled in turn, and hangs up as an acceptor.
func missingProof(at step, err error) error {
	if at != acceptorAnswers || errors.Is(err, os.ErrDeadlineExceeded) {
		return unfinished(err)
	}
	return fmt.Errorf("peer abandoned the handshake, because it is stopping or overloaded, "+
		"or because of a wrong cluster secret; see its log: %w", err)
}

func unfinished(err error) error { return fmt.Errorf("peer did not finish the handshake: %w", err) }

// check takes a time that depends on the number of secrets and not on the proof.
func (t *transcript) check(at step, reason, proof []byte) error {
	fits := false
	for _, s := range t.secrets {
		if hmac.Equal(t.mac(s, at, reason), proof) {
			fits, t.theirs = true, s
		}
	}
	none := hmac.Equal(t.mac(noSecret, at, reason), proof)
	switch {
	case fits, none && len(t.secrets) == 0:
		return nil
	case none:
		return &RejectedError{Why: "peer has no cluster secret, but this node has one"}
	case len(t.secrets) == 0:
		return &RejectedError{Why: "peer has a cluster secret, but this node has none"}
	}
	return &RejectedError{Why: "peer authentication failed: wrong cluster secret"}
}
