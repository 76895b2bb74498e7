package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"ticketing/consensus"
	"ticketing/internal/dial"
	"ticketing/internal/sleep"
	"ticketing/lock"
	"ticketing/loop/internal/socket"
	"ticketing/proto/peer"
)

// This file is the visitor's side of the peer port. visitor.go is the member's side.

// waitingForLeader is the WaitingFor of a member that knows of no leader.
const waitingForLeader = "a leader"

// JoinConfig says how to reach a cluster.
type JoinConfig struct {
	Address string      // the peer address of any member
	Secrets [][]byte    // the cluster secrets
	TLS     *tls.Config // nil if the members do not use TLS
	// Names looks up Address, and those of the other members. If it is nil, no answer is kept for the next visit.
	Names *dial.Names
	// Self is the caller's number if it is a member already. It only shows in logs and to proxies.
	Self consensus.NodeID

	meetsApplicants bool // reaching one is no error
}

func (c *JoinConfig) names() *dial.Names {
	if c.Names != nil {
		return c.Names
	}
	return dial.NewNames(slog.New(slog.DiscardHandler))
}

// Joined describes a cluster.
type Joined struct {
	Cluster string
	Config  [32]byte         // the hash of its first member list
	Node    consensus.NodeID // the new member's number; 0 from Describe
	List    consensus.MemberList

	// These describe the member that has answered.
	Self       consensus.NodeID
	Store      consensus.StoreID
	Forming    bool // see peer.Answer
	Safeguards peer.Safeguards
}

// Describe asks the member at cfg.Address for its list, or any one if that is a name for several. It tries once.
// The error wraps peer.ErrTooOld if that member answers, but knows no visitors.
func Describe(ctx context.Context, cfg JoinConfig) (Joined, error) {
	v, err := visit(ctx, &cfg, cfg.Address, "")
	if err != nil {
		return Joined{}, err
	}
	defer v.close()
	a, err := v.ask(nil)
	return v.describe(a), err
}

// DescribeAll is Describe for each IP address behind cfg.Address. It leaves out those at which no member answers.
func DescribeAll(ctx context.Context, cfg JoinConfig) []Joined {
	endpoints, _ := dial.Resolve(ctx, cfg.names().Lookup, cfg.Address)
	slices.Sort(endpoints)
	members := make([]Joined, len(endpoints))
	var asking sync.WaitGroup
	for i, endpoint := range endpoints {
		asking.Go(func() { members[i], _ = describeEndpoint(ctx, &cfg, cfg.Address, endpoint) })
	}
	asking.Wait()
	return slices.DeleteFunc(members, func(m Joined) bool { return len(m.List.Members) == 0 })
}

// describeEndpoint is Describe for one of the IP addresses behind address.
func describeEndpoint(ctx context.Context, cfg *JoinConfig, address, endpoint string) (Joined, error) {
	v, err := visitEndpoint(ctx, cfg, address, endpoint)
	if err != nil {
		return Joined{}, err
	}
	defer v.socket.Close()
	defer context.AfterFunc(ctx, func() { _ = v.socket.Close() })()
	a, err := v.ask(nil)
	return v.describe(a), err
}

// AwaitCluster repeats Describe until a member answers with a list, or ctx ends. It fails at once
// if waiting can't help, as with a wrong secret. It calls progress like Join.
func AwaitCluster(ctx context.Context, cfg JoinConfig, progress func(waitingFor string)) (Joined, error) {
	for waitingFor := ""; ; {
		cluster, err := Describe(ctx, cfg)
		if err == nil && len(cluster.List.Members) > 0 || needsOperator(err) {
			return cluster, err
		}
		next := cfg.Address + " to become a member of a cluster"
		if err != nil {
			next = "an answer from " + withoutAddresses(err)
		}
		if next != waitingFor && ctx.Err() == nil {
			waitingFor = next
			progress(waitingFor)
		}
		if !sleep.For(ctx, joinRetry) {
			return Joined{}, fmt.Errorf("gave up waiting for %s: %w", cmp.Or(waitingFor, next), ctx.Err())
		}
	}
}

func needsOperator(err error) bool { return isRejection(err) || errors.Is(err, peer.ErrTooOld) }

// Join asks the cluster to add a store as a learner, and returns when that is done. It fails at
// once if cfg.Address does not answer or the leader refuses. Otherwise it follows the leader
// until ctx ends, and calls progress whenever it waits for something else than before. It sets r.Rules itself.
func Join(ctx context.Context, cfg JoinConfig, r peer.JoinRequest, progress func(waitingFor string)) (Joined, error) {
	r.Rules = lock.Version
	v, err := visit(ctx, &cfg, cfg.Address, "")
	if err != nil {
		return Joined{}, err
	}
	j := joining{cfg: &cfg, cluster: v.host, visit: v, address: cfg.Address, lastEndpoint: v.endpoint, known: []string{cfg.Address}}
	defer j.leave()
	if v.host.Rules < lock.OldestLedVersion { // it would list the store, which would then refuse it
		return Joined{}, fmt.Errorf("%s: %w", cfg.Address, peer.ErrTooOld)
	}
	for waitingFor := ""; ; {
		a, err := j.ask(ctx, &r)
		pause := joinPoll
		switch {
		case err == nil && a.Refusal != "":
			return Joined{}, errors.New(a.Refusal)
		case err == nil && a.Node != 0:
			return j.visit.describe(a), nil
		case ctx.Err() != nil:
		case needsOperator(err):
			return Joined{}, err
		case err != nil:
			a.WaitingFor, pause = "an answer from "+withoutAddresses(err), joinRetry
			j.moveTo(j.known[(slices.Index(j.known, j.address)+1)%len(j.known)])
		case a.Leader != "":
			j.moveTo(a.Leader)
		case a.WaitingFor == waitingForLeader && v.hasOtherEndpoints:
			pause = joinRetry
			j.moveTo(cfg.Address) // this member may be cut off from the others
		}
		if a.WaitingFor != "" && a.WaitingFor != waitingFor {
			waitingFor = a.WaitingFor
			progress(waitingFor)
		}
		if !sleep.For(ctx, pause) {
			return Joined{}, fmt.Errorf("gave up waiting for %s: %w", cmp.Or(waitingFor, "the leader"), ctx.Err())
		}
	}
}

// joining is the state of a Join, which outlives its connections: a change of members is a
// change of term, and the leader may also fail meanwhile.
type joining struct {
	cfg     *JoinConfig
	cluster peer.Host // what the first member said
	address string    // where to ask next
	visit   *visiting // the connection to address; nil: none yet
	known   []string  // the peer addresses heard of so far
	// lastEndpoint is the IP address and port at which cfg.Address was last visited.
	lastEndpoint string
}

func (j *joining) ask(ctx context.Context, r *peer.JoinRequest) (a peer.Answer, err error) {
	if j.visit == nil {
		if j.visit, err = visit(ctx, j.cfg, j.address, j.lastEndpoint); err != nil {
			return a, err
		}
		if j.address == j.cfg.Address {
			j.lastEndpoint = j.visit.endpoint
		}
	}
	if host := j.visit.host; host.Cluster != j.cluster.Cluster || host.Config != j.cluster.Config {
		return a, &peer.RejectedError{Why: fmt.Sprintf("%s and %s belong to different clusters: check the member addresses", j.cfg.Address, j.address)}
	}
	a, err = j.visit.ask(r)
	for _, m := range a.List.Members {
		if m.Peer != r.Addresses.Peer && !slices.Contains(j.known, m.Peer) {
			j.known = append(j.known, m.Peer)
		}
	}
	return a, err
}

func (j *joining) moveTo(address string) {
	j.leave()
	j.address = address
}

func (j *joining) leave() {
	if j.visit != nil {
		j.visit.close()
		j.visit = nil
	}
}

// visiting is an authenticated connection of a visitor.
type visiting struct {
	conn    net.Conn
	socket  net.Conn // below TLS
	address string
	host    peer.Host
	close   func()

	endpoint          string // the IP address and port
	hasOtherEndpoints bool   // address is a name with several
}

// visit connects to a member at address. If that is a name with several IP addresses, it takes the first
// that completes the handshake, and begins after the endpoint last. The connection ends with ctx.
func visit(ctx context.Context, cfg *JoinConfig, address, last string) (*visiting, error) {
	v, err := dial.Reach(ctx, cfg.names(), address, visitTimeout, func(ctx context.Context, a dial.Answer) (*visiting, error) {
		return visitAny(ctx, cfg, address, a.Endpoints, last)
	})
	if errors.As(err, new(dial.Errors)) { // these name the address already
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("the peer port at %s: %w", address, err)
	}
	stop := context.AfterFunc(ctx, func() { _ = v.socket.Close() })
	v.close = func() {
		stop()
		_ = v.socket.Close()
	}
	return v, nil
}

// visitAny uses ctx only until it returns.
func visitAny(ctx context.Context, cfg *JoinConfig, address string, endpoints []string, last string) (*visiting, error) {
	if last != "" {
		slices.Sort(endpoints) // a name server may change their order each time
	}
	next := slices.Index(endpoints, last) + 1
	v, _, err := dial.First(ctx, slices.Concat(endpoints[next:], endpoints[:next]),
		func(ctx context.Context, endpoint string) (*visiting, error) {
			return visitEndpoint(ctx, cfg, address, endpoint)
		},
		func(v *visiting) { _ = v.socket.Close() })
	if err != nil {
		return nil, err
	}
	v.hasOtherEndpoints = len(endpoints) > 1
	return v, nil
}

// visitEndpoint uses ctx only until it returns. A port that has just closed ends the handshake as wrong
// settings for TLS do, so it takes a second try to tell the two apart.
func visitEndpoint(ctx context.Context, cfg *JoinConfig, address, endpoint string) (*visiting, error) {
	v, err := tryEndpoint(ctx, cfg, address, endpoint)
	if socket.IsClosed(err) && ctx.Err() == nil {
		return tryEndpoint(ctx, cfg, address, endpoint)
	}
	return v, err
}

func tryEndpoint(ctx context.Context, cfg *JoinConfig, address, endpoint string) (*visiting, error) {
	nc, err := dialTCP(ctx, endpoint, visitTimeout)
	if err != nil {
		return nil, fmt.Errorf("the peer port at %s: %w", address, err)
	}
	defer context.AfterFunc(ctx, func() { _ = nc.Close() })()
	v := &visiting{address: address, endpoint: endpoint, socket: nc}
	v.conn, err = authenticate(nc, cfg.TLS, address, func(c net.Conn) (err error) {
		v.host, err = peer.VisitHandshake(c, cfg.Secrets, cfg.Self)
		if cfg.meetsApplicants && errors.As(err, new(*peer.ApplicantError)) {
			return nil
		}
		return err
	})
	if err != nil {
		_ = nc.Close()
		if cfg.TLS == nil && errors.Is(err, peer.ErrNoHello) {
			err = fmt.Errorf("%w (is that the peer port? If the members use TLS, set --secrets-dir, or else --peer-tls-cert, --peer-tls-key and --peer-tls-ca)", err)
		}
		return nil, fmt.Errorf("the peer port at %s: %w", address, err)
	}
	return v, nil
}

func (v *visiting) ask(r *peer.JoinRequest) (peer.Answer, error) {
	_ = v.conn.SetDeadline(time.Now().Add(visitTimeout))
	a, err := peer.Ask(v.conn, r)
	if err != nil {
		return peer.Answer{}, fmt.Errorf("the peer port at %s: %w", v.address, err)
	}
	return a, nil
}

func (v *visiting) describe(a peer.Answer) Joined {
	return Joined{
		Cluster: v.host.Cluster, Config: v.host.Config, Node: a.Node, List: a.List,
		Self: v.host.Node, Store: v.host.Store, Forming: a.Forming, Safeguards: a.Safeguards,
	}
}
