package peer

import (
	"bytes"
	"strings"
	"testing"

	"ticketing/proto"
)

var introduced = RelayedClient{TLS: true, Address: "192.0.2.7:50412", Nonce: "n.r.q", Digest: strings.Repeat("d", proto.DigestBytes)}

// A leader of a release that knows no relays would give the client a gateway's rights.
func TestAnIntroductionIsNoAnswerToAChallenge(t *testing.T) {
	shortest := RelayedClient{TLS: true, WantsReserve: true, Address: "a", Nonce: "n", Digest: introduced.Digest}
	if _, _, ok := proto.ParseChallengeResponse(shortest.Append(nil)); ok {
		t.Error("it could be one")
	}
}

func TestOnlyAVerdictAdmitsAClient(t *testing.T) {
	for _, want := range []string{"", "it is full"} {
		if refusal, ok := ParseRelayVerdict(AppendRelayVerdict(nil, want)); !ok || refusal != want {
			t.Errorf("%q becomes %q, %v", want, refusal, ok)
		}
	}
	for _, line := range []string{"", "\n", "Ebad_frame\n", "La:1\n", "relayed\n"} {
		if _, ok := ParseRelayVerdict([]byte(line)); ok {
			t.Errorf("%q is a verdict", line)
		}
	}
}

// An introduction that is accepted has one spelling, and is incomplete without its last byte.
func FuzzRelayedClient(f *testing.F) {
	f.Add(append(introduced.Append(nil), "Y\x00k\n"...))
	f.Add([]byte("relay yes false a n d\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		c, n, ok := ParseRelayedClient(b)
		if n == 0 {
			if bytes.HasPrefix(b, introduced.Append(nil)) {
				t.Error("a valid introduction is not accepted")
			}
			return
		}
		_, cut, cutIsOK := ParseRelayedClient(b[:n-1])
		if !ok || !IntroducesClient(b) || !bytes.Equal(c.Append(nil), b[:n]) || cut != 0 || !cutIsOK {
			t.Errorf("%q is read as %+v", b[:n], c)
		}
	})
}
