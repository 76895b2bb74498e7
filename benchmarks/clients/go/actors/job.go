package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"time"

	"ticketing/benchmarks/clients/go/group"
	"ticketing/benchmarks/clients/go/load"
	"ticketing/client"
	"ticketing/internal/sleep"
	"ticketing/proto"
)

// jobReadBytes is the size of the buffer for the replies of one connection.
const jobReadBytes = 16 << 10

// job keeps many pairs in flight on each of its connections, each with a new key. It never backs off.
type job struct {
	*stage
	secret  []byte
	workers []*worker
}

// worker is one connection of a job at a time.
type worker struct {
	*job
	member   int      // the index of the address that it takes for the leader's
	conn     net.Conn // nil: it has to connect
	prefix   []byte   // of its keys
	acquires uint64   // so far
}

func (j *job) prepare() (err error) {
	if j.secret, err = os.ReadFile(j.SecretFile); err != nil {
		return err
	}
	for i := range j.Clients {
		w := &worker{job: j, prefix: fmt.Appendf(make([]byte, 0, 64), "%s/%d/", j.Name, i)}
		if err := w.connect(context.Background()); err != nil {
			return err
		}
		j.workers = append(j.workers, w)
	}
	return nil
}

func (j *job) act(ctx context.Context, _ *group.Report) error {
	return load.InParallel(len(j.workers), func(i int) error { return j.workers[i].work(ctx) })()
}

func (w *worker) connect(ctx context.Context) error {
	conn, err := w.dial(ctx, w.Addrs[w.member])
	if err != nil {
		return err
	}
	if err := client.Handshake(conn, w.secret); err != nil {
		conn.Close()
		return err
	}
	w.conn = conn
	return nil
}

// work floods one member after the other, each for as long as it leads.
func (w *worker) work(ctx context.Context) error {
	for ctx.Err() == nil {
		// A member that restarts takes no connection.
		if w.conn != nil || w.connect(ctx) == nil {
			if err := w.flood(ctx); err != nil {
				return err
			}
		}
		w.conn = nil
		w.member = (w.member + 1) % len(w.Addrs)
		sleep.For(ctx, retryPause)
	}
	return nil
}

// flood returns nil when ctx or the connection ends, or the member does not lead.
func (w *worker) flood(ctx context.Context) error {
	conn := w.conn
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	var out []byte
	for range w.PerClient {
		out = w.appendAcquire(out)
	}
	in := make([]byte, 0, jobReadBytes)
	for {
		if _, err := conn.Write(out); err != nil {
			return nil
		}
		out = out[:0]
		n, err := conn.Read(in[len(in):cap(in)])
		if err != nil {
			return nil
		}
		unparsed := in[:len(in)+n]
		for {
			var reply proto.Reply
			length, ok := proto.ParseReply(unparsed, &reply)
			if !ok {
				return fmt.Errorf("malformed reply %.100q", unparsed)
			}
			if length == 0 {
				break
			}
			unparsed = unparsed[length:]
			switch reply.Op {
			case proto.ReplyAcquired:
				out = proto.AppendRelease(out, reply.Token, reply.Text)
			case proto.ReplyReleased:
				w.pairs.Add(1)
				out = w.appendAcquire(out)
			case proto.ReplyNotHeld:
				w.lost.Add(1)
				out = w.appendAcquire(out)
			case proto.ReplyBusy, proto.ReplyTimedOut:
				out = w.appendAcquire(out)
			case proto.ReplyMoved, proto.ReplyLeader, proto.ReplyError:
				return nil
			}
		}
		in = append(in[:0], unparsed...)
	}
}

func (w *worker) appendAcquire(b []byte) []byte {
	w.acquires++
	key := strconv.AppendUint(w.prefix, w.acquires, 10)
	return proto.AppendAcquire(b, 0, uint16(w.Lease/time.Second), w.acquires, key)
}
