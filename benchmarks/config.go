package benchmarks

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strings"
	"time"

	"ticketing/proto"
	"ticketing/proto/wire3"
)

const (
	connsMax    = 1_000_000
	slotsMax    = 50_000_000 // over all connections
	pipelineMax = 4096
	// etcdPipelineMax requests of under 96 bytes fit into three quarters of HTTP/2's
	// initial window; etcd refills it a quarter at a time. So no request waits in the
	// generator, where the wait would be blamed on the server.
	etcdPipelineMax = 512
	rateMax         = 10_000_000
	timeoutWaitMax  = 2 * time.Second // well below drainTimeout

	// TimeoutKeys is how many keys must be held before a run with TimeoutPercent.
	TimeoutKeys = 1000

	leaseSeconds = 30     // of a pair
	holdSeconds  = 65_535 // lease of a key that stays held
	waitSeconds  = 60     // in ticketd's queue, if keys are shared

	latencyMax  = 2 * time.Minute       // longer latencies count as this
	holdTimeout = 10 * time.Minute      // to acquire all keys of Config.Hold
	wakeEvery   = 10 * time.Millisecond // an idle worker looks at its clock and context
	lateAfter   = time.Millisecond      // a pair that begins later than this counts as late

	// suspectAfter is ticketd's default election timeout. A shorter silence cannot have led to a new leader.
	suspectAfter = 500 * time.Millisecond
	// leadersHeadStart lets a silent leader answer before any other address is asked. Otherwise a second
	// address of the same server could pass for a new leader.
	leadersHeadStart = 100 * time.Millisecond
	searchEvery      = 20 * time.Millisecond // each address is asked whether it leads
	hurriedWakeEvery = time.Millisecond      // replaces wakeEvery while a worker reconnects

	redisWaitMillis = 2000 // for the replicas, before a pair fails

	cleanUpAttempts = 3 // the leader may change again
	parallelDials   = 16
	readBytes       = 64 << 10
)

// Tests raise these, to pass on a machine of any speed.
var (
	drainTimeout    = 5 * time.Second  // for the pairs in flight at the end of a run
	openTimeout     = 5 * time.Second  // for a connection and its handshake
	cleanUpTimeout  = 45 * time.Second // between leaseSeconds and waitSeconds
	leaderTimeout   = 10 * time.Second
	describeTimeout = 2 * time.Second // for a server's version and settings
)

// Config describes a run. Its errors name the flags of ticketbench.
type Config struct {
	Target   string   // "ticketd", "redis", "etcd" or "echo"
	Addrs    []string // the server, or any nodes of a cluster
	Wire     int      // ticketd's protocol version; 0 means 2
	Set      int      // keys per pair with wire 3; 0 means one
	Conns    int
	Pipeline int // pairs in flight on each connection
	Keys     int // shared by all pairs; 0 gives each pair a unique key
	For      time.Duration
	Rate     float64 // pairs per second of an open loop; 0 means a closed loop
	// TimeoutPercent of the acquires ask for a held key and time out after TimeoutWait.
	TimeoutPercent int
	TimeoutWait    time.Duration
	// Hold, if not 0, is a number of keys to acquire and leave held. For is then ignored.
	Hold     int
	HoldFrom int // the number of the first of those keys
	// Extended acquires those keys with Q frames, as ticketd's clients do. Notes does too, and gives each
	// lock a note of its own: a copy of its key.
	Extended, Notes bool

	Secret    []byte
	TLS       *tls.Config   // nil means plaintext
	KeyLength int           // 0 means 22
	Lease     time.Duration // 0 means 30 s, or 18 hours with Hold
	HoldTime  time.Duration // between a grant and its release
	WarmUp    time.Duration // load before For that is not measured
	Threads   int           // 0 means half the processors
	RedisWait int           // replicas that must confirm each command
	// Reconnect lets a run of pairs go on through lost connections and changes of leader. See ErrDisrupted.
	Reconnect bool

	// OnLeader, if set, is called with the address that will get the load, before its connections are opened.
	// An error fails the run.
	OnLeader func(Endpoint) error

	OnStart    func()               // if set, is called once all connections are open
	OnInterval func(Interval) error // if set, is called for each second; an error fails the run
}

// Check returns what is wrong with c.
func (c *Config) Check() error {
	switch {
	case !slices.Contains(targets, c.Target):
		return fmt.Errorf("unknown --target %q: use one of %s", c.Target, strings.Join(targets, ", "))
	case len(c.Addrs) == 0:
		return errors.New("--addr is required")
	case c.Conns < 1 || c.Conns > connsMax:
		return fmt.Errorf("--conns must be between 1 and %d", connsMax)
	case c.Pipeline < 1 || c.Pipeline > pipelineMax:
		return fmt.Errorf("--pipeline must be between 1 and %d", pipelineMax)
	case c.Target == "etcd" && c.Pipeline*c.keyLength() > etcdPipelineMax*keyBytes:
		return fmt.Errorf("--pipeline must be at most %d for etcd", etcdPipelineMax*keyBytes/c.keyLength())
	case c.Keys < 0 || c.Hold < 0:
		return errors.New("--keys and --hold must not be negative")
	case c.Hold > 0 && (c.Keys > 0 || c.Rate != 0):
		return errors.New("--hold cannot be combined with --keys or --rate")
	case (c.Extended || c.Notes) && (c.Hold == 0 || c.Target != "ticketd"):
		return errors.New("--extended and --notes require --hold and --target ticketd")
	case c.Hold == 0 && c.For <= 0:
		return errors.New("--for must be positive")
	case !(c.Rate >= 0 && c.Rate <= rateMax): // also NaN
		return fmt.Errorf("--rate must be between 0 and %d", rateMax)
	case c.Wire != 0 && c.Wire != 2 && c.Wire != 3, c.Wire == 3 && c.Target != "ticketd":
		return errors.New("--wire must be 2, or 3 with --target ticketd")
	case c.Wire == 3 && (c.TimeoutPercent > 0 || c.Hold > 0 || len(c.Addrs) > 1):
		return errors.New("--wire 3 cannot be combined with --vain, --hold or several addresses")
	case c.Set != 0 && (c.Wire != 3 || c.Set < wire3.SetMinKeys || c.Set > wire3.SetMaxKeys):
		return fmt.Errorf("--set must be between %d and %d, and requires --wire 3", wire3.SetMinKeys, wire3.SetMaxKeys)
	case c.TimeoutPercent < 0 || c.TimeoutPercent > 100 || c.TimeoutPercent > 0 && (c.Keys > 0 || c.Hold > 0):
		return errors.New("--vain must be between 0 and 100, and cannot be combined with --keys or --hold")
	case c.TimeoutWait < 0 || c.TimeoutWait%time.Second != 0 || c.TimeoutWait > timeoutWaitMax:
		return fmt.Errorf("--vain-wait must be whole seconds, at most %v", timeoutWaitMax)
	case c.TimeoutWait > 0 && (c.TimeoutPercent == 0 || c.Target != "ticketd"):
		return errors.New("--vain-wait requires --vain and --target ticketd")
	}
	return c.checkPairs()
}

func (c *Config) checkPairs() error {
	leaseMax, keyMax := math.MaxUint16*time.Second, proto.KeyMaxBytes
	if c.Wire == 3 {
		leaseMax = wire3.LeaseMaxSeconds * time.Second
	}
	if c.Notes {
		keyMax = proto.NoteMaxBytes
	}
	if c.Set > 0 {
		keyMax-- // a letter tells the keys of a set apart
	}
	switch {
	case c.Conns*c.Pipeline > slotsMax:
		return fmt.Errorf("--conns times --pipeline must be at most %d", slotsMax)
	case c.keyLength() < keyBytes || c.keyLength() > keyMax:
		return fmt.Errorf("--key-length must be between %d and %d", keyBytes, keyMax)
	case c.Lease < 0 || c.Lease%time.Second != 0 || c.Lease > leaseMax:
		return fmt.Errorf("--lease must be whole seconds, at most %v", leaseMax)
	case c.HoldTime < 0 || c.WarmUp < 0 || c.Threads < 0:
		return errors.New("--hold-time, --warm-up and --threads must not be negative")
	case c.Hold > 0 && (c.HoldTime > 0 || c.WarmUp > 0):
		return errors.New("--hold cannot be combined with --hold-time or --warm-up")
	case c.HoldTime >= c.lease():
		return fmt.Errorf("--hold-time must be shorter than --lease (%v)", c.lease())
	case c.HoldTime >= c.WarmUp+c.length():
		return errors.New("--hold-time must be shorter than the run, or no pair would finish")
	case c.Secret != nil && c.Target != "ticketd" && c.Target != "redis":
		return errors.New("--auth-token-file requires --target ticketd or redis")
	case c.RedisWait < 0 || c.RedisWait > 0 && c.Target != "redis":
		return errors.New("--redis-wait must not be negative, and requires --target redis")
	}
	return nil
}

func (c *Config) keyLength() int { return cmp.Or(c.KeyLength, keyBytes) }

// threads leaves half the processors to the server by default.
func (c *Config) threads() int { return min(cmp.Or(c.Threads, runtime.NumCPU()/2, 1), c.Conns) }

// reconnects is false for a run that holds keys, because it would leave gaps among them.
func (c *Config) reconnects() bool { return c.Reconnect && c.Hold == 0 }

func (c *Config) lease() time.Duration {
	if c.Hold > 0 {
		return cmp.Or(c.Lease, holdSeconds*time.Second)
	}
	return cmp.Or(c.Lease, leaseSeconds*time.Second)
}

func (c *Config) length() time.Duration {
	if c.Hold > 0 {
		return holdTimeout
	}
	return c.For
}

// targets are what can be measured.
var targets = []string{"ticketd", "redis", "etcd", "echo"}

func (c *Config) driver() driver {
	lease, wait := int(c.lease()/time.Second), 0
	if c.Keys > 0 {
		wait = waitSeconds
	}
	if c.Wire == 3 {
		return &wire3Driver{wait: uint8(wait), lease: uint8(lease), set: max(c.Set, 1)}
	}
	switch c.Target {
	case "redis":
		return newRedis(lease, c.keyLength(), c.RedisWait)
	case "etcd":
		return &etcdDriver{lease: lease + int((c.WarmUp+c.For)/time.Second)}
	case "echo":
		return &echoDriver{lease: uint16(lease)}
	}
	return &ticketdDriver{
		wait: uint16(wait), lease: uint16(lease), timeoutWait: uint16(c.TimeoutWait / time.Second),
		extended: c.Extended || c.Notes, notes: c.Notes,
	}
}
