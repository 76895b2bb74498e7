package loop

import (
	"crypto/rand"
	"slices"

	"ticketing/node/edge"
	"ticketing/proto"
	"ticketing/proto/wire3"
)

// protocol is what a listener speaks, apart from requests and answers, which are the
// business of an edge.Codec. A nil frame is one that the protocol does not have.
type protocol struct {
	// newHandshake asks the edge which requests the active rules allow.
	newHandshake func(e *edge.Edge, facts challengeFacts) handshake
	// rejected is sent in place of the challenge.
	rejected func(why proto.Reason) []byte

	welcome, authFailed, authTimedOut, malformed, keepAlive, noSlot []byte

	gateway   bool // see protocolGateway
	relayed   bool // see protocolRelayed
	hasOwners bool // its clients may send the acquire frame A
}

// isDirect reports whether its connections show that lock clients reach this member.
func (p *protocol) isDirect() bool { return !p.gateway && !p.relayed }

// challengeFacts are what a challenge says besides the active rules.
type challengeFacts struct {
	full   bool // the server may yet refuse the client
	relays bool // the client may ask for a relay

	standalone uint64 // see Config.Standalone
}

// handshake authenticates one connection.
type handshake interface {
	challenge() []byte
	// verify reads the client's response from the front of b. It returns its length, or
	// a message for the log, or neither if it needs more bytes.
	verify(b []byte, secrets [][]byte) (used int, failure string)
	codec() edge.Codec
}

func protocolWire2(overTLS bool) *protocol {
	authFailed := proto.AppendError(nil, proto.AuthFailed)
	return &protocol{
		newHandshake: func(e *edge.Edge, facts challengeFacts) handshake {
			var random [proto.NonceBytes]byte
			rand.Read(random[:])
			offer := proto.Capabilities{
				Extended: e.Extended(), Detailed: e.Detailed(), Inspect: e.Detailed(), Jobs: e.Jobs(), Stamps: e.Stamps(), Watches: e.Stamps(),
				Relays: facts.relays && e.Extended(), Full: facts.full, MaxLeaseMillis: e.MaxLeaseMillis, Standalone: facts.standalone,
			}
			return &handshakeWire2{
				wire2: edge.V2{
					TLS: overTLS, Extended: offer.Extended, Detailed: offer.Detailed, Jobs: offer.Jobs, Stamps: offer.Stamps, Relays: offer.Relays,
					Watches: offer.Watches,
				},
				nonce: offer.Nonce(&random),
			}
		},
		rejected:     func(why proto.Reason) []byte { return proto.AppendRejected(nil, why) },
		authFailed:   authFailed,
		authTimedOut: authFailed,
		malformed:    proto.AppendError(nil, proto.BadFrame),
		keepAlive:    proto.AppendKeepAlive(nil),
		hasOwners:    true,
	}
}

type handshakeWire2 struct {
	wire2 edge.V2
	nonce []byte
}

func (h *handshakeWire2) codec() edge.Codec { return h.wire2 }

func (h *handshakeWire2) challenge() []byte { return proto.AppendNonceChallenge(nil, h.nonce) }

func (h *handshakeWire2) verify(b []byte, secrets [][]byte) (used int, failure string) {
	digest, n, ok := proto.ParseChallengeResponse(b)
	switch {
	case !ok:
		return 0, detectProtocol(b)
	case n == 0, proto.CheckNonceDigest(secrets, h.nonce, digest):
		return n, ""
	case len(secrets) == 0:
		return 0, showsSome
	case proto.CheckNonceDigest(nil, h.nonce, digest):
		return 0, showsNone
	}
	return 0, showsAnother
}

// protocolWire3 sends a refusal only for a wrong digest, because wire 3 clients never come
// back after one. For any other reason it closes silently, after which they reconnect.
func protocolWire3(w *Wire3) *protocol {
	return &protocol{
		newHandshake: func(*edge.Edge, challengeFacts) handshake {
			h := &handshakeWire3{fingerprint: &w.Fingerprint, hello: wire3.Hello{Mode: w.Mode, Slot: w.Slot}}
			rand.Read(h.hello.Nonce[:])
			return h
		},
		rejected:   func(proto.Reason) []byte { return nil },
		welcome:    []byte{wire3.Accepted},
		authFailed: []byte{wire3.Refused},
	}
}

type handshakeWire3 struct {
	fingerprint *wire3.Fingerprint
	hello       wire3.Hello
}

func (h *handshakeWire3) codec() edge.Codec { return edge.V3{} }

func (h *handshakeWire3) challenge() []byte { return wire3.AppendHello(nil, &h.hello) }

func (h *handshakeWire3) verify(b []byte, secrets [][]byte) (used int, failure string) {
	switch {
	case len(b) < wire3.DigestBytes:
		return 0, ""
	case wire3.CheckDigest(secrets, h.fingerprint, &h.hello, b[:wire3.DigestBytes]):
		return wire3.DigestBytes, ""
	}
	return 0, h.failureReason(b, secrets)
}

// failureReason guesses, for the log, what is wrong with a client whose digest does not match.
func (h *handshakeWire3) failureReason(b []byte, secrets [][]byte) string {
	digest, single := b[:wire3.DigestBytes], wire3.SingleFingerprint()
	_, _, fitsWire2 := proto.ParseChallengeResponse(b)
	switch {
	case httpRequest.Match(b), tlsHello.Match(b):
		return detectProtocol(b)
	case wire3.CheckDigest(nil, h.fingerprint, &h.hello, digest):
		return showsNone
	case wire3.CheckDigest(secrets, &single, &h.hello, digest):
		return meansSingle
	case fitsWire2 && !slices.ContainsFunc(digest, func(c byte) bool { return c < ' ' || c > '~' }):
		return speaksWire2
	case len(secrets) == 0:
		return showsSomeOrOther
	}
	return showsAnotherOrOther
}
