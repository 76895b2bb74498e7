package client

import (
	"testing"
	"testing/synctest"
	"time"

	"ticketing/proto"
)

func TestAConnectionGoesThroughItsStates(t *testing.T) {
	withEnv(t, []string{"a:1", "b:1"}, func(t *testing.T, env *testEnv) {
		answer := make(chan struct{})
		env.serveInTurn("a:1", func(s *session) {
			s.send(notHeld(s.want(proto.OpRelease)))
			late := s.want(proto.OpRenew)
			<-answer
			s.send(kept(late))
			s.want(proto.OpRelease)
			<-env.over
		})
		env.serve("b:1", answerAfter(0))
		wantErrors(t, env.client.Ping(t.Context()))
		p := env.client.pool
		first := p.current.Load()
		want := func(cn *conn, state connState) {
			t.Helper()
			synctest.Wait()
			if got := cn.state(); got != state || (cn == p.current.Load()) != (got == connCurrent) {
				t.Errorf("the state is %d, not %d, or the pool disagrees", got, state)
			}
		}
		want(first, connCurrent)

		pass(2 * firstSpareDelay)
		var second *conn
		for _, cn := range p.openConns() {
			if cn != first {
				second = cn
			}
		}
		want(second, connSpare)

		renewal := first.send(request{op: proto.OpKeep, keys: []string{"k"}, id: 5, lease: time.Minute})
		pass(10 * time.Second) // until a keep-alive has shown that the spare is alive
		first.answerIsLate(renewal, answerTime)
		want(first, connInDoubt)
		wantErrors(t, env.client.Ping(t.Context()))
		want(second, connCurrent)
		close(answer)
		want(first, connReplaced)

		release := first.send(request{op: proto.OpRelease, keys: []string{"k"}, id: 5})
		first.mu.Lock()
		first.retire(errRetired)
		first.mu.Unlock()
		want(first, connRetired)
		first.abandon(release)
		want(first, connLingering)
		pass(lingerTime)
		want(first, connEnded)

		p.followLeader(second, "a:1")
		want(second, connReplaced)
	})
}
