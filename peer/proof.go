package peer

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
)

// step is a place in the handshake. No proof of one step is good in another, so
// nothing that a member says can be sent back to it.
type step byte

const (
	diallerProves step = iota + 1
	acceptorAnswers
	diallerAnswers
)

// transcript is what both sides have seen: a proof is about all of it.
type transcript struct {
	secrets  [][]byte
	channel  []byte // what binding returned
	dialler  []byte // its introduction as it was sent
	acceptor []byte
}

// purpose keeps these proofs apart from all else that is done with a secret, and
// those by TLS from those without.
const (
	purpose      = "ticketing members 1"
	purposeByTLS = "ticketing members by TLS 1"
)

// binding is what only the two ends of a TLS connection know, so that a proof is no
// good on another: somebody in between, with a certificate of the same authority,
// can't pass it on. It is nothing without TLS.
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
	return append([]byte(purposeByTLS), key...), nil
}

// mac is the proof. Everything in it has its length in it, so there is one way
// to read it only.
func (t *transcript) mac(secret []byte, at step, words []byte) []byte {
	h := hmac.New(sha256.New, secret)
	if t.channel == nil {
		h.Write([]byte(purpose))
	}
	h.Write(t.channel)
	h.Write([]byte{byte(at)})
	h.Write(t.dialler)
	h.Write(t.acceptor)
	h.Write(words)
	return h.Sum(nil)
}

// noSecret is what members without a secret prove to know.
var noSecret = []byte{}

func (t *transcript) proving() []byte {
	if len(t.secrets) == 0 {
		return noSecret
	}
	return t.secrets[0]
}

// say sends a proof, with words if it refuses:
//
//	length of the words 2 | words | proof 32
func (t *transcript) say(c net.Conn, at step, words string) error {
	w := []byte(cut(words))
	b := binary.BigEndian.AppendUint16(nil, uint16(len(w)))
	b = append(b, w...)
	b = append(b, t.mac(t.proving(), at, w)...)
	_, err := c.Write(b)
	return err
}

// cut keeps words within bounds.
func cut(words string) string {
	return strings.ToValidUTF8(words[:min(len(words), wordsMax)], "")
}

// hear reads what say sent. Words of somebody without the secret are not told.
func (t *transcript) hear(c net.Conn, at step) (words string, err error) {
	var head [2]byte
	if _, err := io.ReadFull(c, head[:]); err != nil {
		return "", fmt.Errorf("peer abandoned the handshake, possibly because of a wrong cluster secret; see its log: %w", err)
	}
	n := int(binary.BigEndian.Uint16(head[:]))
	if n > wordsMax {
		return "", &Refusal{Why: fmt.Sprintf("peer sent %d bytes before authenticating; the maximum is %d", n, wordsMax)}
	}
	b := make([]byte, n+sha256.Size)
	if _, err := io.ReadFull(c, b); err != nil {
		return "", fmt.Errorf("peer authentication failed: no proof of the cluster secret: %w", err)
	}
	if err := t.check(at, b[:n], b[n:]); err != nil {
		return "", err
	}
	return string(b[:n]), nil
}

// check takes a time that depends on the number of secrets and not on the proof.
func (t *transcript) check(at step, words, proof []byte) error {
	fits := false
	for _, s := range t.secrets {
		fits = hmac.Equal(t.mac(s, at, words), proof) || fits
	}
	none := hmac.Equal(t.mac(noSecret, at, words), proof)
	switch {
	case fits, none && len(t.secrets) == 0:
		return nil
	case none:
		return &Refusal{Why: "peer has no cluster secret, but this node has one"}
	case len(t.secrets) == 0:
		return &Refusal{Why: "peer has a cluster secret, but this node has none"}
	}
	return &Refusal{Why: "peer authentication failed: wrong cluster secret"}
}
