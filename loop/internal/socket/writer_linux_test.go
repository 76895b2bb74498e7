//go:build !portable

package socket

import (
	"io"
	"net"
	"testing"

	"ticketing/test/kit/require"
)

// The kernel's buffer alone can hold seconds of a narrow link's traffic.
func TestAQueueIsSeenWhileItIsStillInTheKernel(t *testing.T) {
	ln := require.Value(net.Listen("tcp", "127.0.0.1:0"))
	defer ln.Close()
	sender := require.Value(net.Dial("tcp", ln.Addr().String()))
	defer sender.Close()
	receiver := require.Value(ln.Accept())
	defer receiver.Close()
	w, written := NewWriter(sender), 0
	for !w.HasQueue() {
		written += require.Value(w.Write(make([]byte, 1000)))
	}
	if written == 0 || w.Buffered() > 0 {
		t.Errorf("the queue is seen after %d bytes, of which the kernel has refused %d", written, w.Buffered())
	}
	require.Value(io.ReadFull(receiver, make([]byte, written)))
	if w.HasQueue() {
		t.Error("a queue is seen after all has been read")
	}
}
