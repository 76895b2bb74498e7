package benchmarks

import (
	"bytes"
	"crypto/sha1"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

// redisDriver takes the usual single-node lock: SET with NX, PX and a random value,
// then a compare-and-delete. That is DELEX where the server has it, and else a script.
// Redis has no queue for a held key: an acquire that finds one is sent again at
// once, and counted as a retry. Real clients pause before that, which costs less
// and waits longer.
type redisDriver struct {
	setEnd   []byte // the end of a SET, from NX on
	eval     []byte // the start of an EVALSHA
	keyStart []byte // the length of a key

	replicas int    // see rediswait.go
	wait     []byte // the command WAIT, or nil if replicas is 0
}

const releaseScript = `if redis.call("get",KEYS[1]) == ARGV[1] then return redis.call("del",KEYS[1]) else return 0 end`

const (
	redisSetStart   = "*6\r\n$3\r\nSET\r\n"
	redisDelexStart = "*4\r\n$5\r\nDELEX\r\n"
	redisIfEqual    = "$4\r\nIFEQ\r\n"
)

func newRedis(lease, keyLength, replicas int) *redisDriver {
	millis := strconv.Itoa(lease * 1000)
	d := &redisDriver{
		setEnd:   fmt.Appendf(nil, "$2\r\nNX\r\n$2\r\nPX\r\n$%d\r\n%s\r\n", len(millis), millis),
		eval:     fmt.Appendf(nil, "*5\r\n$7\r\nEVALSHA\r\n$40\r\n%x\r\n$1\r\n1\r\n", sha1.Sum([]byte(releaseScript))),
		keyStart: fmt.Appendf(nil, "$%d\r\n", keyLength),
		replicas: replicas,
	}
	if replicas > 0 {
		d.wait = encodeCommand(d.waitCommand()...)
	}
	return d
}

// checkLeader accepts a primary that has the replicas to wait for.
func (d *redisDriver) checkLeader(nc net.Conn, c *conn) error { return d.open(nc, c) }

// open authenticates, requires a primary, and loads the script if it is needed.
func (d *redisDriver) open(nc net.Conn, c *conn) error {
	redis, err := greetRedis(nc, c.w.cfg.Secret)
	if err != nil {
		return err
	}
	// No lock has this key. Any other error will show again below.
	if _, err := redis.call("DEL", keyPrefix); err != nil && strings.Contains(err.Error(), redisReadOnly) {
		return errors.New("this Redis is a replica, and not the primary")
	}
	_, err = redis.call("DELEX", keyPrefix, "IFEQ", "probe")
	if c.hasDelex = err == nil; !c.hasDelex {
		if _, err := redis.call("SCRIPT", "LOAD", releaseScript); err != nil {
			return err
		}
	}
	return d.requireReplicas(redis)
}

func (d *redisDriver) acquire(b []byte, c *conn, slot int) []byte {
	p := &c.pairs[slot]
	p.token = c.w.random.Uint64()
	b = append(d.beginCommand(b, c, slot), redisSetStart...)
	b = d.appendArguments(b, p, "")
	b = append(b, d.setEnd...)
	return append(b, d.wait...)
}

func (d *redisDriver) release(b []byte, c *conn, slot int) []byte {
	b = d.beginCommand(b, c, slot)
	if c.hasDelex {
		b = d.appendArguments(append(b, redisDelexStart...), &c.pairs[slot], redisIfEqual)
	} else {
		b = d.appendArguments(append(b, d.eval...), &c.pairs[slot], "")
	}
	return append(b, d.wait...)
}

// appendArguments adds the key and value of p, and the encoded words between them.
func (d *redisDriver) appendArguments(b []byte, p *pair, between string) []byte {
	b = append(b, d.keyStart...)
	b = append(b, p.key...)
	b = append(b, "\r\n"...)
	b = append(b, between...)
	b = append(b, "$16\r\n"...)
	b = appendHex(b, p.token)
	return append(b, "\r\n"...)
}

// parse: replies come in the order of the requests.
func (d *redisDriver) parse(b []byte, c *conn) (reply, int, error) {
	if d.wait != nil {
		return d.parseConfirmed(b, c)
	}
	return parseRedisReply(b, c)
}

func parseRedisReply(b []byte, c *conn) (reply, int, error) {
	line, n := redisLine(b)
	if n == 0 {
		return reply{}, 0, nil
	}
	slot, ok := c.order.pop()
	if !ok {
		return reply{}, 0, fmt.Errorf("%w: %q", errStray, line)
	}
	r := reply{slot: int(slot &^ beginsWrite)}
	switch string(line) {
	case "+OK":
		r.status = granted
	case "$-1":
		r.status = held
	case ":1":
		r.status = released
	case ":0":
		r.status = notHeld
	default:
		return r, 0, unexpectedOfRedis(line)
	}
	return r, n, nil
}

// redisLine returns the first line of b, and its length with the line's end. That is 0 while it is incomplete.
func redisLine(b []byte) (line []byte, n int) {
	end := bytes.IndexByte(b, '\n')
	return b[:max(end-1, 0)], end + 1
}

const redisReadOnly = "-READONLY"

// failoverErrors begin the replies of a Redis that is no longer the primary, or is not ready to be it.
var failoverErrors = []string{redisReadOnly, "-UNBLOCKED", "-LOADING", "-MASTERDOWN", "-NOREPLICAS"}

func unexpectedOfRedis(line []byte) error {
	err := fmt.Errorf("unexpected reply from Redis: %q", line)
	if code, _, _ := strings.Cut(string(line), " "); slices.Contains(failoverErrors, code) {
		return lostError{err}
	}
	return err
}
