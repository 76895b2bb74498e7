package loop

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"ticketing/consensus"
	"ticketing/internal/credentials/certtest"
	"ticketing/internal/logqueue"
	"ticketing/lock"
	"ticketing/loop/transport"
	"ticketing/node"
	"ticketing/proto/peer"
	"ticketing/test/kit/nameserver"
	"ticketing/test/kit/need"
)

var joiner = peer.JoinRequest{Store: consensus.StoreID{9}, Addresses: consensus.Addresses{Client: "new:1", Peer: "new:2"}, Replaces: 3}

func (ms *memberServer) joinConfig() transport.JoinConfig {
	return transport.JoinConfig{Address: ms.transport.Addr().String(), Secrets: identity(1).Secrets}
}

// answering has the fake answer requests to join with these in turn, and then with the last one.
func answering(t *testing.T, answers ...node.Progress) func(*Config) {
	return func(cfg *Config) {
		cfg.Sequencer.(*fakeMember).request = func(r node.MemberRequest) (node.Progress, error) {
			if *r.Join != (node.JoinRequest{Store: joiner.Store, Addresses: joiner.Addresses, Replaces: joiner.Replaces, Rules: lock.Version}) {
				t.Errorf("the replica was asked for %+v", r.Join)
			}
			next := answers[0]
			answers = answers[min(1, len(answers)-1):]
			return next, nil
		}
	}
}

func refusing(err error) func(*Config) {
	return func(cfg *Config) {
		cfg.Sequencer.(*fakeMember).request = func(node.MemberRequest) (node.Progress, error) { return node.Progress{}, err }
	}
}

func TestNoStoreJoinsThroughAMemberThatItWouldRefuseAsTooOld(t *testing.T) {
	old := identity(1)
	old.Program.Rules = lock.OldestLedVersion - 1
	ms := startMember(t, func(cfg *Config) {
		answering(t, node.Progress{Done: true, Node: 3})(cfg)
		cfg.Transport.Self = self(old)
	})
	if joined, err := transport.Join(t.Context(), ms.joinConfig(), joiner, func(string) {}); !errors.Is(err, peer.ErrTooOld) {
		t.Errorf("joined as %+v, %v", joined, err)
	}
}

func TestJoinAsksUntilItIsDone(t *testing.T) {
	for name, secure := range map[string]bool{"plain": false, "TLS": true} {
		ms := startMember(t, func(cfg *Config) {
			answering(t, node.Progress{WaitingFor: "a"}, node.Progress{WaitingFor: "a"}, node.Progress{WaitingFor: "b"}, node.Progress{Done: true, Node: 3})(cfg)
			if secure {
				byTLSPeers(cfg)
			}
		})
		cfg := ms.joinConfig()
		if secure {
			cfg.TLS = good()
		}
		if got, err := transport.Describe(t.Context(), cfg); err != nil || got.Cluster != "blue" || got.Node != 0 || len(got.List.Members) != 3 {
			t.Errorf("%s: described as %+v, %v", name, got, err)
		}
		var waited []string
		got, err := transport.Join(t.Context(), cfg, joiner, func(what string) { waited = append(waited, what) })
		if err != nil || got.Node != 3 || len(got.List.Members) != 3 || !slices.Equal(waited, []string{"a", "b"}) {
			t.Errorf("%s: joined as %+v, %v, after waiting for %q", name, got, err, waited)
		}
	}
}

func TestWhatAnApplicantGoesByCrossesThePeerPort(t *testing.T) {
	for _, set := range []bool{false, true} {
		ms := startMember(t, func(cfg *Config) {
			f := cfg.Sequencer.(*fakeMember)
			f.forming = set
			f.request = func(r node.MemberRequest) (node.Progress, error) {
				if r.Join.InPlace != set {
					t.Errorf("the leader gets %+v, want InPlace %t", r.Join, set)
				}
				return node.Progress{Done: true, Node: 3}, nil
			}
		})
		request := joiner
		request.InPlace = set
		if got, err := transport.Join(t.Context(), ms.joinConfig(), request, func(string) {}); err != nil || got.Forming != set || got.Store != identity(1).Store {
			t.Errorf("joined as %+v, %v, want Forming %t", got, err, set)
		}
	}
}

// startFollower starts a member that takes the one at leader for its node 2, and for the leader.
func startFollower(t *testing.T, leader *memberServer) *memberServer {
	return startMember(t, func(cfg *Config) {
		refusing(node.ErrNotLeader)(cfg)
		f := cfg.Sequencer.(*fakeMember)
		f.leader, f.contacts[0].Peer = 2, leader.joinConfig().Address
	})
}

func TestJoinGoesToTheLeader(t *testing.T) {
	follower := startFollower(t, startMember(t, answering(t, node.Progress{Done: true, Node: 3})))
	if got, err := transport.Join(t.Context(), follower.joinConfig(), joiner, func(string) {}); err != nil || got.Node != 3 {
		t.Errorf("joined as %+v, %v", got, err)
	}
}

func TestJoinGetsPastTheFirstAddressOfAName(t *testing.T) {
	need.Slow(t)
	names, err := nameserver.Start("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer names.Close()
	defer func(usual *net.Resolver) { net.DefaultResolver = usual }(net.DefaultResolver)
	net.DefaultResolver = names.Resolver()
	names.Set("locks.test", nameserver.Record{Addresses: []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")}})
	for _, secure := range []bool{false, true} {
		for _, first := range []string{"dead", "silent", "cut off"} {
			cfg := transport.JoinConfig{Secrets: identity(1).Secrets}
			if secure {
				cfg.TLS = membersTLS(authority(), certtest.Options{Hosts: []string{"locks.test"}})
			}
			startAt := func(address string, behave func(*Config)) *memberServer {
				return startMember(t, func(c *Config) {
					behave(c)
					if c.Transport.Listen = address; secure {
						c.Transport.TLS = func() *tls.Config { return cfg.TLS }
					}
				})
			}
			silent := listen(t)
			_, port, _ := net.SplitHostPort(silent.Addr().String())
			startAt("127.0.0.2:"+port, answering(t, node.Progress{Done: true, Node: 3}))
			if first != "silent" {
				silent.Close()
			}
			if first == "cut off" {
				startAt("127.0.0.1:"+port, refusing(node.ErrNotLeader))
			}
			cfg.Address = "locks.test:" + port
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			_, described := transport.Describe(ctx, cfg)
			if got, err := transport.Join(ctx, cfg, joiner, func(string) {}); described != nil || err != nil || got.Node != 3 {
				t.Errorf("the first is %s, TLS %v: %v; joined as node %d, %v", first, secure, described, got.Node, err)
			}
			cancel()
		}
	}
}

func TestJoinOutlivesTheLeader(t *testing.T) {
	leader := startMember(t, answering(t, node.Progress{WaitingFor: "a majority"}))
	follower := startFollower(t, leader)
	follower.want(func(f *fakeMember) { f.contacts = f.contacts[:1] }) // nobody answers for node 3
	got, err := transport.Join(t.Context(), follower.joinConfig(), joiner, func(what string) {
		if what == "a majority" {
			leader.stop(t)
			for _, ln := range leader.others {
				ln.Close()
			}
			follower.want(func(f *fakeMember) {
				f.request = func(node.MemberRequest) (node.Progress, error) { return node.Progress{Done: true, Node: 3}, nil }
			})
		}
	})
	if err != nil || got.Node != 3 {
		t.Errorf("joined as %+v, %v", got, err)
	}
}

func TestJoinSaysWhyItFails(t *testing.T) {
	done := answering(t, node.Progress{Done: true, Node: 3})
	otherCluster := startMember(t, func(cfg *Config) {
		done(cfg)
		id := identity(1)
		id.Config[0] = 1
		cfg.Transport.Self = self(id)
	})
	closed := listen(t)
	closed.Close()
	for want, c := range map[string]struct {
		member *memberServer
		spoil  func(*transport.JoinConfig, *peer.JoinRequest)
	}{
		"wrong cluster secret":       {startMember(t, done), func(cfg *transport.JoinConfig, _ *peer.JoinRequest) { cfg.Secrets = [][]byte{[]byte("two")} }},
		"connection refused":         {startMember(t, done), func(cfg *transport.JoinConfig, _ *peer.JoinRequest) { cfg.Address = closed.Addr().String() }},
		"all members or on none":     {startMember(t, done), func(cfg *transport.JoinConfig, _ *peer.JoinRequest) { cfg.TLS = good() }},
		"--peer-tls-cert":            {member: startMember(t, byTLSPeers)},
		"missing port":               {startMember(t, done), func(_ *transport.JoinConfig, r *peer.JoinRequest) { r.Addresses.Client = "new" }},
		"the cluster is full":        {member: startMember(t, refusing(errors.New("the cluster is full")))},
		"different clusters":         {member: startFollower(t, otherCluster)},
		"gave up waiting for a lead": {member: startMember(t, refusing(node.ErrNotLeader))},
	} {
		cfg, r := c.member.joinConfig(), joiner
		if c.spoil != nil {
			c.spoil(&cfg, &r)
		}
		ctx, cancel := context.WithCancel(t.Context())
		_, err := transport.Join(ctx, cfg, r, func(string) { cancel() })
		if cancel(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func auditLog(w io.Writer) *logqueue.Logger {
	return logqueue.NewLogger(logqueue.NewWriter(w), "text", slog.LevelError)
}

// auditFile is where an audit log goes.
type auditFile struct {
	mu     sync.Mutex
	text   strings.Builder
	broken bool
}

func (f *auditFile) Write(line []byte) (int, error) {
	if f.broken {
		return 0, io.ErrClosedPipe
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.text.Write(line)
}

func TestAJoinIsAuditedOnce(t *testing.T) {
	const request = ` request="join --address new:1,new:2 --replaces 3" store=090+ by=127.0.0.1:\d+\n`
	const begun = `.* msg="change of members"` + request
	waiting := node.Progress{WaitingFor: "a majority"}
	checked := func(p node.Progress, err error) func(*Config) {
		return func(cfg *Config) {
			f := cfg.Sequencer.(*fakeMember)
			f.checked, f.checkError = p, err
		}
	}
	for name, c := range map[string]struct {
		member  func(*Config)
		givesUp bool
		want    string
	}{
		"done":            {answering(t, waiting, waiting, node.Progress{Done: true, Node: 3}), false, begun},
		"refused at once": {checked(node.Progress{}, errors.New("full")), false, ""},
		"at a follower":   {checked(node.Progress{}, node.ErrNotLeader), true, ""},
		"not its turn":    {checked(waiting, nil), true, ""},
		"refused later":   {refusing(errors.New("full")), false, begun + `.* msg="change of members was not carried out" error=full` + request},
		"interrupted":     {answering(t, waiting), true, begun + `.* msg="change of members is not finished here" .*` + request},
	} {
		var file auditFile
		log := auditLog(&file)
		ms := startMember(t, func(cfg *Config) {
			c.member(cfg)
			cfg.Transport.Audit = log
		})
		ctx, cancel := context.WithCancel(t.Context())
		_, _ = transport.Join(ctx, ms.joinConfig(), joiner, func(string) {
			if c.givesUp {
				cancel()
			}
		})
		cancel()
		ms.stop(t)
		log.Flush()
		file.mu.Lock()
		if got := file.text.String(); !regexp.MustCompile("^" + c.want + "$").MatchString(got) {
			t.Errorf("%s: the audit log is\n%s", name, got)
		}
		file.mu.Unlock()
	}
}

func TestAJoinThatCannotBeAuditedIsRefused(t *testing.T) {
	ms := startMember(t, func(cfg *Config) {
		cfg.Transport.Audit = auditLog(&auditFile{broken: true})
		cfg.Sequencer.(*fakeMember).request = func(node.MemberRequest) (node.Progress, error) {
			t.Error("the replica was asked to add the member")
			return node.Progress{Done: true, Node: 3}, nil
		}
	})
	if _, err := transport.Join(t.Context(), ms.joinConfig(), joiner, func(string) {}); err == nil || !strings.Contains(err.Error(), "audit log") {
		t.Errorf("got %v", err)
	}
}
