package benchmarks

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

const (
	frameHeaderBytes   = 9 // HTTP/2: the first three are the length
	messageHeaderBytes = 5 // gRPC: a compression flag and the length

	headerTableBytes = 4096 // the default of HTTP/2

	windowMax     = 1<<31 - 1
	windowInitial = 1<<16 - 1
	windowRefill  = 1 << 24 // received bytes after which the server's window is refilled
)

// grpcConn frames unary gRPC calls in memory, so that the generator's event loop
// drives etcd as cheaply as the other servers. Writes to memory cannot fail.
type grpcConn struct {
	framer       *http2.Framer
	headers      *hpack.Encoder
	answers      *hpack.Decoder // must see all the server's headers, since later ones refer to earlier ones
	in           bytes.Reader
	out, scratch bytes.Buffer

	// refusal is the status in the last headers that were decoded.
	refusal struct{ http, code, message string }

	calls    uint32
	window   int    // bytes that may still be sent
	received uint32 // bytes since the last refill
}

func newGRPC() *grpcConn {
	g := &grpcConn{window: windowInitial}
	g.framer, g.headers = http2.NewFramer(&g.out, &g.in), hpack.NewEncoder(&g.scratch)
	g.answers = hpack.NewDecoder(headerTableBytes, g.noteField)
	g.framer.SetReuseFrames()
	g.out.WriteString(http2.ClientPreface)
	_ = g.framer.WriteSettings(http2.Setting{ID: http2.SettingEnablePush}, http2.Setting{ID: http2.SettingInitialWindowSize, Val: windowMax})
	_ = g.framer.WriteWindowUpdate(0, windowMax-windowInitial)
	return g
}

// drain moves the frames that wait to be sent to b.
func (g *grpcConn) drain(b []byte) []byte { return append(b, g.out.Next(g.out.Len())...) }

// call queues a call on a new stream.
func (g *grpcConn) call(method string, message []byte) (stream uint32) {
	stream = 2*g.calls + 1
	g.calls++
	g.scratch.Reset()
	for _, field := range [...][2]string{
		{":method", "POST"}, {":scheme", "http"}, {":path", method}, {":authority", "etcd"},
		{"content-type", "application/grpc"}, {"te", "trailers"},
	} {
		_ = g.headers.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]})
	}
	_ = g.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: g.scratch.Bytes(), EndHeaders: true})
	g.scratch.Reset()
	g.scratch.Write(binary.BigEndian.AppendUint32(append(g.scratch.AvailableBuffer(), 0), uint32(len(message))))
	g.scratch.Write(message)
	_ = g.framer.WriteData(stream, true, g.scratch.Bytes())
	g.window -= g.scratch.Len()
	return stream
}

// read returns the first frame of b and its length, which is 0 if it is incomplete.
func (g *grpcConn) read(b []byte) (f http2.Frame, n int, err error) {
	if len(b) < frameHeaderBytes || len(b) < frameHeaderBytes+int(binary.BigEndian.Uint32(b)>>8) {
		return nil, 0, nil
	}
	g.in.Reset(b)
	if f, err = g.framer.ReadFrame(); err != nil {
		return nil, 0, err
	}
	return f, len(b) - g.in.Len(), g.control(f)
}

// control decodes headers, does flow control and queues acknowledgements.
func (g *grpcConn) control(f http2.Frame) error {
	switch f := f.(type) {
	case *http2.SettingsFrame:
		if !f.IsAck() {
			return g.framer.WriteSettingsAck()
		}
	case *http2.PingFrame:
		return g.framer.WritePing(true, f.Data)
	case *http2.WindowUpdateFrame:
		if f.StreamID == 0 {
			g.window += int(f.Increment)
		}
		if g.window < 0 {
			return errors.New("the server's flow-control window is exhausted")
		}
	case *http2.DataFrame:
		if g.received += f.Length; g.received >= windowRefill {
			g.received -= windowRefill
			return g.framer.WriteWindowUpdate(0, windowRefill)
		}
	case *http2.HeadersFrame:
		g.refusal.http, g.refusal.code, g.refusal.message = "", "", ""
		_, err := g.answers.Write(f.HeaderBlockFragment())
		return cmp.Or(err, g.answers.Close()) // etcd's headers are small enough for one frame
	case *http2.GoAwayFrame:
		return lostError{fmt.Errorf("the server is closing the connection: %v %q", f.ErrCode, f.DebugData())}
	case *http2.RSTStreamFrame:
		if f.ErrCode != http2.ErrCodeNo { // which may follow a complete response (RFC 9113, section 8.1)
			return lostError{fmt.Errorf("the server reset stream %d: %v", f.StreamID, f.ErrCode)}
		}
	}
	return nil
}

func (g *grpcConn) noteField(f hpack.HeaderField) {
	switch f.Name {
	case ":status":
		g.refusal.http = f.Value
	case "grpc-status":
		g.refusal.code = f.Value
	case "grpc-message":
		g.refusal.message = f.Value
	}
}

// refusalMayPass reports whether the last headers have a status that etcd gives while it stops or changes its leader.
func (g *grpcConn) refusalMayPass() bool {
	const cancelled, unknown, deadlineExceeded, unavailable = "1", "2", "4", "14"
	return slices.Contains([]string{cancelled, unknown, deadlineExceeded, unavailable}, g.refusal.code)
}

// whyRefused describes the last headers.
func (g *grpcConn) whyRefused() string {
	r := g.refusal
	if r.code == "" {
		return "no gRPC status, and the HTTP status is " + strconv.Quote(r.http)
	}
	if plain, err := url.PathUnescape(r.message); err == nil {
		r.message = plain
	}
	return fmt.Sprintf("%q (gRPC status %s)", r.message, r.code)
}

// grpcMessage unwraps a data frame. Etcd's responses are small enough for one frame.
func grpcMessage(b []byte) ([]byte, error) {
	if len(b) < messageHeaderBytes || b[0] != 0 || int(binary.BigEndian.Uint32(b[1:])) != len(b)-messageHeaderBytes {
		return nil, fmt.Errorf("a frame does not hold exactly one gRPC message: %x", b)
	}
	return b[messageHeaderBytes:], nil
}
