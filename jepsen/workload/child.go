package workload

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"time"

	"ticketing/proto"
	"ticketing/test/kit/rawclient"
	"ticketing/test/model/history"
)

// childName as its first argument turns any program that links this package into a
// client process, so that no second binary has to be installed.
const childName = "ticketjepsen-client"

// The descriptors that a client process inherits.
const (
	serverFD = 3 + iota // a connection to the leader, after the handshake
	parentFD
)

func init() {
	if len(os.Args) == 0 || os.Args[0] != childName {
		return
	}
	if err := runChild(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// step is what a client process tells its parent, which keeps the history's clock and
// the fenced counters. The parent acknowledges each one.
type step struct {
	Kind stepKind
	Op   history.Op
}

type stepKind int

const (
	stepSend stepKind = iota
	stepAnswer
	stepRead
	stepWrite
)

// child is a client in a process of its own; see ClientPool.Pause.
type child struct {
	server *rawclient.Conn
	parent *os.File
	in     *json.Decoder
}

// runChild takes a lock, reads its counter, works while it renews the lease, and then
// writes the counter. Like most programs, it does not notice a pause.
func runChild() error {
	nc, err := net.FileConn(os.NewFile(serverFD, "server"))
	if err != nil {
		return err
	}
	parent := os.NewFile(parentFD, "parent")
	c := child{rawclient.New(nc, rawclient.V2), parent, json.NewDecoder(parent)}
	var acquire history.Op
	if err := c.in.Decode(&acquire); err != nil {
		return err
	}
	grant := c.ask(acquire)
	if grant.Outcome != history.Granted {
		return nil
	}
	done := time.Now().Add(childWork)
	c.tell(stepRead, grant)
	renewal := history.Op{Kind: history.Keep, Key: grant.Key, Token: grant.Token, Lease: grant.Lease}
	for time.Sleep(childRenew); time.Now().Before(done); time.Sleep(childRenew) {
		if c.ask(renewal).Outcome != history.Kept {
			return nil
		}
	}
	c.tell(stepWrite, grant)
	c.ask(releasing(grant.Key, grant.Token))
	return nil
}

func (c child) tell(kind stepKind, o history.Op) {
	if json.NewEncoder(c.parent).Encode(step{kind, o}) != nil || c.in.Decode(new(struct{})) != nil {
		os.Exit(1) // nothing may be sent that is not in the history
	}
}

// ask returns o with its outcome, which stays unknown unless the server decides it.
func (c child) ask(o history.Op) history.Op {
	c.tell(stepSend, o)
	_ = c.server.SetDeadline(time.Now().Add(answerTime.least))
	_, err := c.server.Write(rawclient.V2.Append(nil, o.Owner, &o))
	var r rawclient.Reply
	for err == nil && (r.Op == 0 || r.Op == proto.ReplyLeader) {
		r, err = c.server.ReadReply()
	}
	if err == nil && r.Op != proto.ReplyError && r.Op != proto.ReplyMoved && rawclient.V2.Answers(r, o.Owner, &o) {
		if o.Outcome = r.Outcome(); o.Outcome == history.Granted {
			o.Token = r.Token
		}
	}
	c.tell(stepAnswer, o)
	return o
}
