package clientsim

import (
	"bytes"
	"fmt"
	"strings"

	"ticketing/proto"
)

// This file puts frames into words for the trace. Each write and each read of this network has whole frames.

// requests are bytes from a client.
type requests struct {
	bytes        []byte
	hasHandshake bool
}

func (r requests) String() string {
	return describeFrames(r.bytes, r.hasHandshake, describeRequest)
}

func (r requests) haveRetry() bool {
	var request proto.Request
	n, _ := proto.ParseStampRequest(r.bytes, &request)
	return n > 0 && (request.Try > 0 || requests{bytes: r.bytes[n:]}.haveRetry())
}

// replies are bytes from a server.
type replies struct {
	bytes        []byte
	hasHandshake bool
}

func (r replies) String() string { return describeFrames(r.bytes, r.hasHandshake, describeReply) }

func (r replies) announceLeader() bool {
	reply, n := parseReply(r.bytes)
	return n > 0 && (reply.Op == proto.ReplyLeader || replies{bytes: r.bytes[n:]}.announceLeader())
}

func describeFrames(b []byte, hasHandshake bool, describe func([]byte) (string, int)) string {
	var words []string
	if hasHandshake {
		_, b, _ = bytes.Cut(b, []byte("\n"))
		words = append(words, "the handshake")
	}
	for len(b) > 0 {
		word, n := describe(b)
		if n == 0 {
			word, n = fmt.Sprintf("%q", b), len(b)
		}
		words, b = append(words, word), b[n:]
	}
	return strings.Join(words, ", ")
}

func describeRequest(b []byte) (words string, n int) {
	if proto.Op(b[0]) == proto.OpRelay {
		n, _ = proto.ParseRelayRequest(b, new(proto.RelayRequest))
		return "a request for a relay", n
	}
	if proto.Op(b[0]) == proto.OpWatch {
		var w proto.WatchRequest
		n, _ = proto.ParseWatchRequest(b, &w)
		return fmt.Sprintf("a watch of %s after token %d", w.Key, w.Seen.Token), n
	}
	var r proto.Request
	n, _ = proto.ParseStampRequest(b, &r)
	switch {
	case r.Op == 0:
		return "a keep-alive", n
	case r.Token == proto.ProbeToken:
		return "a probe", n
	case r.Op == proto.OpRelease:
		return fmt.Sprint("the release of token ", r.Token), n
	case r.Token != 0:
		return fmt.Sprint("a renewal of token ", r.Token), n
	case r.Op == proto.OpWithdraw:
		return "the withdrawal of " + shortNumber(r.Owner), n
	case r.Op == proto.OpRenewHolder:
		return fmt.Sprintf("a renewal for %s", r.HolderID), n
	case r.Op == proto.OpFindHolder:
		return fmt.Sprintf("the question what %s holds", r.HolderID), n
	}
	return fmt.Sprintf("try %d of %s as %s", r.Try, r.Note, shortNumber(r.Owner)), n
}

func shortNumber(request uint64) string { return fmt.Sprintf("#%04x", uint16(request)) }

func parseReply(b []byte) (r proto.Reply, n int) {
	n, _ = proto.ParseWatchReply(b, &r, new(proto.Inspection), new(proto.Receipt))
	return r, n
}

func describeReply(b []byte) (words string, n int) {
	if b[0] == proto.ReplyRelay {
		var r proto.RelayReply
		if n, _ = proto.ParseRelayReply(b, &r); r.Refusal != "" {
			return "no relay to " + r.Leader, n
		}
		return "a relay to " + r.Leader, n
	}
	switch r, n := parseReply(b); {
	case r.Op == 0:
		return "a keep-alive", n
	case r.Op == proto.ReplyMoved:
		return fmt.Sprintf("a redirect to %s", r.Text), n
	case r.Op == proto.ReplyLeader:
		return fmt.Sprintf("the news that %s leads", r.Text), n
	case r.Op == proto.ReplyError:
		return fmt.Sprintf("the error %s", r.Text), n
	case r.Token == proto.ProbeToken:
		return "the answer to a probe", n
	case r.Token != 0:
		return fmt.Sprintf("%c for token %d", r.Op, r.Token), n
	default:
		return fmt.Sprintf("%c for %s", r.Op, shortNumber(r.Owner)), n
	}
}
