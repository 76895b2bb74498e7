package testbed

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"ticketing/internal/api"
	"ticketing/test/kit/cluster"
)

const (
	// takenUpInLog is what the leader logs before it acts on a command of ticket, and takenUpInJoin
	// what ticketd join prints when the leader has begun, unless it goes on as in unansweredJoin.
	takenUpInLog   = "change of members"
	takenUpInJoin  = "waiting for"
	unansweredJoin = "waiting for an answer"
	// takenUpInterval is short, since a change takes only milliseconds.
	takenUpInterval = 2 * time.Millisecond
)

// Operator runs the commands that change the members, and writes their output to members.log.
// It implements jepsen.Operator, which describes its methods.
type Operator struct {
	g       *Cluster
	ticket  string
	joining atomic.Pointer[joiner] // the ticketd join that was started last
}

// joiner is a process that is to make the store of a node.
type joiner struct{ node, pid int }

func newOperator(g *Cluster, ticket string) *Operator { return &Operator{g: g, ticket: ticket} }

// Operator is nil without Options.Ticket.
func (g *Cluster) Operator() *Operator { return g.operator }

// orJoiner lets ticketd join, which has no number yet, use the links of the node that it is to
// become. So a partition reaches it too.
func (o *Operator) orJoiner(dialler identify) identify {
	return func(c *net.TCPConn) (int, []byte, error) {
		from, read, err := dialler(c)
		if join := o.joining.Load(); from == 0 && join != nil {
			from = join.node
		}
		return from, read, err
	}
}

// machinesOf returns the machine of node n that away names, and the other one.
func (o *Operator) machinesOf(n int, away bool) (named, other *machine) {
	both := o.g.machines[n-1]
	if away {
		return both[1], both[0]
	}
	return both[0], both[1]
}

// Join runs ticketd join.
func (o *Operator) Join(ctx context.Context, n, via int, away, replaces bool, takenUp func()) error {
	m, other := o.machinesOf(n, away)
	m.vacant.Store(false)
	other.vacant.Store(true)
	replaced := 0
	if replaces {
		replaced = n
	}
	o.joining.Store(&joiner{node: n}) // it may dial before its process ID is known here
	started := func(pid int) { o.joining.Store(&joiner{n, pid}) }
	if err := o.run(ctx, o.g.JoinCommand(m.Machine, via, replaced), started, takenUp); err != nil {
		return err
	}
	got, err := o.g.Adopt(m.Machine)
	if err == nil && got != n {
		err = fmt.Errorf("the new member is node %d, although %d is the lowest free number", got, n)
	}
	return err
}

// Remove runs ticket member remove.
func (o *Operator) Remove(ctx context.Context, nodes []int, takenUp func()) error {
	args := []string{"remove"}
	for _, n := range nodes {
		args = append(args, strconv.Itoa(n))
	}
	return o.member(ctx, takenUp, args...)
}

// Move runs ticket member set. Once that has succeeded, the node's old address leads nowhere.
func (o *Operator) Move(ctx context.Context, n int, away bool, takenUp func()) error {
	to, from := o.machinesOf(n, away)
	to.vacant.Store(false)
	if err := o.member(ctx, takenUp, "set", strconv.Itoa(n), "--address", to.Flag()); err != nil {
		return err
	}
	from.vacant.Store(true)
	o.g.Relocate(n, to.Machine)
	return nil
}

// Lead runs ticket member lead.
func (o *Operator) Lead(ctx context.Context, n int, takenUp func()) error {
	return o.member(ctx, takenUp, "lead", strconv.Itoa(n))
}

func (o *Operator) member(ctx context.Context, takenUp func(), args ...string) error {
	var servers []string
	for n := 1; n <= o.g.Size(); n++ {
		servers = append(servers, "http://"+o.g.HTTP(n))
	}
	flags := []string{"--http", strings.Join(servers, ","), "--auth-token-file", filepath.Join(o.g.dir, "secret"), "member"}
	cmd := exec.Command(o.ticket, append(flags, args...)...)
	cmd.Env = []string{} // the user's settings of ticket are for another cluster
	return o.run(ctx, cmd, func(int) {}, takenUp)
}

// run runs a command to its end, or kills it when ctx ends.
func (o *Operator) run(ctx context.Context, cmd *exec.Cmd, started func(pid int), takenUp func()) error {
	var log cluster.Log
	began, requests := time.Now(), o.requests()
	p, err := cluster.Start(cmd, &log, nil)
	if err != nil {
		return err
	}
	started(p.PID())
	defer context.AfterFunc(ctx, func() { _ = p.Kill() })()
	for ; takenUp != nil && p.Running(); time.Sleep(takenUpInterval) {
		if strings.Contains(strings.ReplaceAll(log.String(), unansweredJoin, ""), takenUpInJoin) || o.requests() != requests {
			takenUp()
			break
		}
	}
	code := p.ExitCode()
	if err := o.note(fmt.Sprintf("%s $ %v\n%sexit code %d after %v\n\n", began.Format(time.RFC3339Nano), cmd, &log, code, time.Since(began))); err != nil {
		return err
	}
	if code != 0 {
		return &cluster.ProcessError{Err: fmt.Errorf("%v: exit code %d", cmd, code), Output: log.Tail()}
	}
	return nil
}

// requests counts the commands that the nodes have lately logged as leaders.
func (o *Operator) requests() (count int) {
	for n := 1; n <= o.g.Size(); n++ {
		count += strings.Count(o.g.Log(n), takenUpInLog)
	}
	return count
}

func (o *Operator) note(text string) error {
	f, err := os.OpenFile(filepath.Join(o.g.dir, "members.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.WriteString(text)
	return err
}

// Members returns the list in force at node n.
func (o *Operator) Members(ctx context.Context, n int) (api.MemberList, error) {
	return o.g.Members(ctx, n)
}

// ExitCode waits for the end of node n's last process.
func (o *Operator) ExitCode(n int) int {
	code, _ := o.g.AwaitExit(context.Background(), n) // fails only if its context ends
	return code
}

// Discard deletes the store of node n.
func (o *Operator) Discard(n int) error {
	dir := o.g.Dir(n)
	o.g.Vacate(n, o.g.Machine(n))
	return os.RemoveAll(dir)
}

// Announce sets Cluster.Size.
func (o *Operator) Announce(size int) { o.g.size.Store(int64(size)) }
