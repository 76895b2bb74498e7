package benchmarks

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"golang.org/x/net/http2"
	"google.golang.org/protobuf/encoding/protowire"
)

// etcdDriver locks in the cheapest way that etcd offers: a transaction that creates
// the key if it is absent, then a delete. Etcd's own lock recipe takes more requests.
// Each connection gets one lease before the run. A held key is retried at once.
type etcdDriver struct {
	lease int // seconds; outlasts the run, since it is never renewed
}

// The field numbers below are those of etcd's rpc.proto.

func (d *etcdDriver) checkLeader(nc net.Conn, c *conn) error {
	const header, memberID, leader = 1, 2, 4
	if err := d.firstCall(nc, c, "/etcdserverpb.Maintenance/Status", nil); err != nil {
		return err
	}
	if self := numberField(bytesField(c.response, header), memberID); self == 0 || self != numberField(c.response, leader) {
		return errors.New("not the leader")
	}
	return nil
}

func (d *etcdDriver) open(nc net.Conn, c *conn) error {
	const ttl, id = 1, 2
	if err := d.firstCall(nc, c, "/etcdserverpb.Lease/LeaseGrant", appendNumber(nil, ttl, uint64(d.lease))); err != nil {
		return err
	}
	if c.lease = numberField(c.response, id); c.lease == 0 {
		return fmt.Errorf("etcd granted no lease: %x", c.response)
	}
	return nil
}

// describe asks for the version and the members. Etcd does not tell its flags.
func (d *etcdDriver) describe(nc net.Conn, c *conn) (Server, error) {
	const version, member, peerURL = 2, 2, 3
	if err := d.firstCall(nc, c, "/etcdserverpb.Maintenance/Status", nil); err != nil {
		return Server{}, err
	}
	server := Server{Version: string(bytesField(c.response, version))}
	if err := d.blockingCall(nc, c, "/etcdserverpb.Cluster/MemberList", nil); err != nil {
		return server, err
	}
	members := repeatedField(c.response, member)
	inClear := func(m []byte) bool { return !bytes.HasPrefix(bytesField(m, peerURL), []byte("https:")) }
	server.Settings = map[string]string{
		"members":  strconv.Itoa(len(members)),
		"peer-tls": strconv.FormatBool(!slices.ContainsFunc(members, inClear)),
	}
	return server, nil
}

// firstCall starts HTTP/2, and makes a blockingCall.
func (d *etcdDriver) firstCall(nc net.Conn, c *conn, method string, message []byte) error {
	c.grpc = newGRPC()
	return d.blockingCall(nc, c, method, message)
}

// blockingCall leaves the result in c.response.
func (d *etcdDriver) blockingCall(nc net.Conn, c *conn, method string, message []byte) error {
	c.out = d.call(c.out, c, 0, method, message)
	_, err := c.roundTrip(nc)
	return err
}

func (d *etcdDriver) call(b []byte, c *conn, slot int, method string, message []byte) []byte {
	p := &c.pairs[slot]
	p.token, p.pending = uint64(c.grpc.call(method, message)), 0
	return c.grpc.drain(b)
}

func (d *etcdDriver) acquire(b []byte, c *conn, slot int) []byte {
	const compare, success, requestPut = 1, 2, 2
	const target, compareKey, createRevision, targetCreate = 2, 3, 5, 1
	const putKey, value, lease = 1, 2, 3
	key := c.pairs[slot].key
	var inner, middle, outer [128]byte
	absent := appendNumber(inner[:0], target, targetCreate)
	absent = appendBytes(absent, compareKey, key)
	absent = appendNumber(absent, createRevision, 0)
	txn := appendBytes(outer[:0], compare, absent)
	put := appendBytes(inner[:0], putKey, key)
	put = appendBytes(put, value, appendHex(middle[:0], c.w.random.Uint64()))
	put = appendNumber(put, lease, c.lease)
	txn = appendBytes(txn, success, appendBytes(middle[:0], requestPut, put))
	return d.call(b, c, slot, "/etcdserverpb.KV/Txn", txn)
}

func (d *etcdDriver) release(b []byte, c *conn, slot int) []byte {
	const key = 1
	var buf [128]byte
	return d.call(b, c, slot, "/etcdserverpb.KV/DeleteRange", appendBytes(buf[:0], key, c.pairs[slot].key))
}

// parse reads one frame. A response is headers, a message, and trailers that end
// the stream. A response without a message is an error.
func (d *etcdDriver) parse(b []byte, c *conn) (reply, int, error) {
	f, n, err := c.grpc.read(b)
	c.out = c.grpc.drain(c.out)
	if n == 0 || err != nil || f.Header().Type != http2.FrameData && f.Header().Type != http2.FrameHeaders {
		return reply{}, n, err
	}
	slot := c.slotOf(uint64(f.Header().StreamID))
	if slot < 0 {
		return reply{}, n, fmt.Errorf("%w: %v", errStray, f.Header())
	}
	p := &c.pairs[slot]
	if data, ok := f.(*http2.DataFrame); ok && len(data.Data()) > 0 {
		message, err := grpcMessage(data.Data())
		c.response, p.pending = append(c.response[:0], message...), etcdStatus(p.state, message)
		return reply{}, n, err
	}
	if trailers, ok := f.(*http2.HeadersFrame); !ok || !trailers.StreamEnded() {
		return reply{}, n, nil
	}
	if p.pending == 0 {
		err := fmt.Errorf("etcd rejected a request: %s", c.grpc.whyRefused())
		if c.grpc.refusalMayPass() {
			err = lostError{err}
		}
		return reply{}, n, err
	}
	return reply{slot, p.pending}, n, nil
}

func etcdStatus(s state, message []byte) status {
	const succeeded, deleted = 2, 2
	switch {
	case s == acquiring && numberField(message, succeeded) == 1:
		return granted
	case s == acquiring:
		return held
	case numberField(message, deleted) == 1:
		return released
	}
	return notHeld
}

func appendNumber(b []byte, field protowire.Number, n uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.VarintType), n)
}

func appendBytes(b []byte, field protowire.Number, v []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, field, protowire.BytesType), v)
}

func numberField(message []byte, field protowire.Number) uint64 {
	n, _ := protowire.ConsumeVarint(fieldValue(message, field, protowire.VarintType))
	return n
}

func bytesField(message []byte, field protowire.Number) []byte {
	v, _ := protowire.ConsumeBytes(fieldValue(message, field, protowire.BytesType))
	return v
}

func repeatedField(message []byte, field protowire.Number) (values [][]byte) {
	for {
		_, _, n := protowire.ConsumeField(message)
		if n < 0 {
			return values
		}
		if v := bytesField(message[:n], field); v != nil {
			values = append(values, v)
		}
		message = message[n:]
	}
}

// fieldValue returns a field's encoded value, or nil if there is no such field of that type.
func fieldValue(message []byte, field protowire.Number, want protowire.Type) []byte {
	for {
		number, kind, n := protowire.ConsumeField(message)
		if n < 0 {
			return nil
		}
		if number == field && kind == want {
			_, _, tag := protowire.ConsumeTag(message)
			return message[tag:n]
		}
		message = message[n:]
	}
}
