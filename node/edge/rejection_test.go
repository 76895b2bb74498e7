package edge_test

import (
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/edge"
	"ticketing/node/exchange"
	"ticketing/proto"
)

func TestAnEdgeLogsItsBusyAnswersWithoutAddingToTheOverload(t *testing.T) {
	e := edge.New(0)
	view := func(full, rules4 bool) {
		ballot := consensus.Ballot{Round: 1, Node: 1}
		maxInflight := map[bool]int{false: 100, true: 0}[full]
		e.Deliver(&exchange.Delivery{View: &exchange.View{Ballot: ballot, MaxInflight: maxInflight, Extended: true, Detailed: rules4}})
	}
	open := func() *edge.Conn { return e.Open(edge.V2{Extended: true}, edge.Client{Address: "host:1"}) }
	ask := func(c *edge.Conn) {
		e.Receive(c, proto.AppendAcquireExtended(nil, &proto.Request{Owner: 1, LeaseMillis: 1000, Limit: 1, Keys: []byte("k"), Note: []byte("job")}))
	}
	logged := func() (ops string) {
		var up exchange.Submission
		e.TakeSubmission(&up)
		commands, err := lock.Decode(up.Commands)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range commands {
			if ops += string(c.Op); c.Op == 'J' && (c.Key != "k" || c.Note != "job" || c.Answered()) {
				t.Errorf("%+v", c)
			}
		}
		return ops
	}

	c := open()
	for _, step := range []struct {
		full, rules4 bool
		want         string
	}{{true, false, ""}, {true, true, "NJ"}, {true, true, ""}, {false, true, "Q"}, {true, true, "J"}} {
		view(step.full, step.rules4)
		ask(c)
		if got := logged(); got != step.want {
			t.Errorf("%+v: it logs %q", step, got)
		}
	}
	for range 1000 {
		ask(open())
	}
	if n := strings.Count(logged(), "J"); n != 255 {
		t.Errorf("it logs %d more rejections of 1000 clients", n)
	}
}
