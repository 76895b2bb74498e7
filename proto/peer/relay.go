package peer

import (
	"bytes"
	"fmt"
	"strings"
)

// A follower relays a client through a tunnel. In place of a gateway's answer to the challenge, it introduces the client:
//
//	follower   relay TLS RESERVE ADDRESS NONCE DIGEST \n         TLS and RESERVE are "true" or "false"
//	leader     relay \n                                         it has admitted the client, whose frames follow
//	leader     relay REFUSAL \n
//
// A release that knows no relays takes any line of a digest's length for a gateway, which has all rights. An
// introduction contains a digest and so is longer, and such a leader rejects it as a bad frame.
const (
	relayWord = "relay"

	// RelayLineMax is the longest of these lines, with its newline.
	RelayLineMax = 512
)

// RelayedClient is what a follower tells the leader about a client. No string may be empty or contain white space.
type RelayedClient struct {
	TLS          bool
	WantsReserve bool
	Address      string
	// Nonce and Digest are the client's handshake with the follower, which the leader checks against its own secrets.
	Nonce, Digest string
}

// Append appends the line that introduces c.
func (c *RelayedClient) Append(b []byte) []byte {
	return fmt.Appendf(b, "%s %t %t %s %s %s\n", relayWord, c.TLS, c.WantsReserve, c.Address, c.Nonce, c.Digest)
}

// IntroducesClient reports whether the first bytes on a tunnel begin an introduction. A digest has no space.
func IntroducesClient(b []byte) bool { return bytes.HasPrefix(b, []byte(relayWord+" ")) }

// ParseRelayedClient reads the introduction at the front of b. n is 0 if it is incomplete or malformed.
func ParseRelayedClient(b []byte) (c RelayedClient, n int, ok bool) {
	line, _, isWhole := bytes.Cut(b[:min(len(b), RelayLineMax)], []byte{'\n'})
	if !isWhole {
		return c, 0, len(b) < RelayLineMax
	}
	words := strings.Fields(string(line))
	if len(words) != 6 {
		return c, 0, false
	}
	c = RelayedClient{TLS: words[1] == "true", WantsReserve: words[2] == "true", Address: words[3], Nonce: words[4], Digest: words[5]}
	if !bytes.HasPrefix(b, c.Append(nil)) {
		return RelayedClient{}, 0, false
	}
	return c, len(line) + 1, true
}

// AppendRelayVerdict appends the leader's answer to an introduction. An empty refusal admits the client.
func AppendRelayVerdict(b []byte, refusal string) []byte {
	return fmt.Appendf(b, "%s\n", strings.TrimSpace(relayWord+" "+refusal))
}

// ParseRelayVerdict reads a whole line. ok is false if it is no verdict, as from a leader that knows no relays.
func ParseRelayVerdict(line []byte) (refusal string, ok bool) {
	word, refusal, _ := strings.Cut(strings.TrimSuffix(string(line), "\n"), " ")
	return refusal, word == relayWord
}
