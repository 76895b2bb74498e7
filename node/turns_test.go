package node

import (
	"testing"

	"ticketing/lock"
	"ticketing/node/exchange"
	"ticketing/test/kit/need"
)

// If the virtual time of a share runs too fast, small runs get more than their part. The large ones then fall behind, until
// all of them are due at once and ahead of any newcomer.
func TestANewRequestWaitsForAboutItsOwnSizeOfEachConnection(t *testing.T) {
	need.Slow(t)
	const lightBytes, largeBytes, light = 30, 4000, lock.Conn(1 << 20)
	for _, mix := range []struct{ large, small, smallBytes int }{{10, 10, 30}, {400, 200, 126}, {400, 400, 30}, {2000, 100, 500}} {
		q := newQueues()
		send := func(conn lock.Conn, bytes int) {
			q.add(&exchange.Batch{Origin: exchange.Origin{Conn: conn}}, make([]byte, bytes), nil)
		}
		for i := range mix.large {
			send(lock.Conn(1+i), largeBytes)
		}
		for i := range mix.small {
			send(lock.Conn(1+mix.large+i), mix.smallBytes)
		}
		serve := func() (conn lock.Conn, bytes int) {
			r := q.root.next()
			conn, bytes = r.Conn, len(r.commands)
			if conn != light {
				send(conn, bytes)
			}
			q.endTurn(r, nil)
			return conn, bytes
		}
		allowed := (mix.large+mix.small)*(lightBytes+mix.smallBytes) + 2*largeBytes
		for range 1000 {
			send(light, lightBytes)
			waited := 0
			for conn, bytes := serve(); conn != light; conn, bytes = serve() {
				waited += bytes
			}
			if waited > allowed {
				t.Fatalf("%+v: a request of %d bytes has waited for %d bytes of others", mix, lightBytes, waited)
			}
			for paused := 0; paused < (mix.large+mix.small)*lightBytes; { // it asks for no more than its part
				_, bytes := serve()
				paused += bytes
			}
		}
	}
}

// Each applied entry goes through the paused shares. If old pauses stayed among them, a leader with a tenant at its
// quota would get slower with every entry.
func TestAPauseLeavesNothingBehind(t *testing.T) {
	q := newQueues()
	q.add(&exchange.Batch{Origin: exchange.Origin{Conn: 1}}, make([]byte, 30), nil)
	for range 3 {
		q.pause(&q.others.share)
		if q.root.ready() {
			t.Fatal("a paused share has a turn")
		}
		q.resume()
		if !q.root.ready() || len(q.paused) != 0 {
			t.Fatalf("after a pause, the share has a turn: %t, and %d shares count as paused", q.root.ready(), len(q.paused))
		}
	}
}
