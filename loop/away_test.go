package loop

import (
	"fmt"
	"net"
	"testing"
	"time"

	"ticketing/lock"
	"ticketing/node"
	"ticketing/node/edge"
	"ticketing/proto"
	"ticketing/test/kit/require"
)

// The clock is real, and there is no other connection, whose deadline would wake the loop too.
func TestTheLateDisconnectComesByItself(t *testing.T) {
	t.Parallel()
	for name, linger := range map[string]int{"FIN": -1, "RST": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ts := start(t, func(cfg *Config) { cfg.Sequencer.(*fakeSequencer).view.Extended = true })
			c := ts.connect(t)
			c.write(share(1, 1, 0, "wait", ""))
			require.Eventually(t, "it waits", func() bool { return len(look(ts.fake, func() []lock.Command { return ts.fake.waiting })) == 1 })
			_ = c.Conn.Conn.(*net.TCPConn).SetLinger(linger)
			closedAt := BootClock()
			c.Close()
			require.Eventually(t, "the replica hears of it", func() bool { return ts.goneCount() == 1 })
			if took := time.Duration(BootClock() - closedAt); took < time.Duration(edge.AwayTime) {
				t.Errorf("the disconnect came after only %v", took)
			}
		})
	}
}

func TestAWaiterThatIsAwayLeavesRoomForItsReturn(t *testing.T) {
	const conns = 3
	for name, limit := range map[string]func(*Config){
		"max-conns": func(cfg *Config) { cfg.MaxConns = conns },
		"quota":     func(cfg *Config) { cfg.Account = func([]byte) Account { return Account{Name: "a", MaxConns: conns} } },
	} {
		t.Run(name, func(t *testing.T) {
			clock := newTestClock()
			clock.at.Store(uint64(after(BootClock(), time.Hour))) // the node is made by the real clock
			p := startReal(t, func(_ *node.Config, cfg *Config) {
				withClock(clock)(cfg)
				limit(cfg)
			})
			holder := p.connect(t)
			holder.expect(share(1, 1, 0, "k", ""), reply{Op: 'A', Token: 1, Owner: 1, Text: "k"})
			p.pass(t, clock, time.Duration(lock.GracePeriod))
			first, second := p.connect(t), p.connectTLS(t)
			for i, c := range []*client{first, second} {
				c.write(share(uint64(2+i), 1, 0, "k", ""))
				c.expect(proto.AppendRelease(nil, 99, []byte("k")), reply{Op: 'N', Token: 99, Text: "k"}) // so it waits
			}

			for try := range uint16(2 * conns) { // so more are away than the limit allows
				first.Close()
				require.Eventually(t, "its end is noticed", func() bool { return p.gate.conns.Load() == conns-1 })
				first = p.connect(t)
				first.write(share(2, 1, try+1, "k", ""))
				free := fmt.Sprint("free-", try) // beyond a quota it would be busy
				first.expect(share(uint64(10+try), 1, 0, free, ""), reply{Op: 'A', Token: uint64(2 + try), Owner: uint64(10 + try), Text: free})
			}

			p.pass(t, clock, time.Duration(edge.AwayTime))
			holder.expect(proto.AppendRelease(nil, 1, []byte("k")), reply{Op: 'R', Token: 1, Text: "k"})
			first.expect(nil, reply{Op: 'A', Token: 2 + 2*conns, Owner: 2, Text: "k"})
		})
	}
}
