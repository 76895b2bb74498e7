package logsim

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ticketing/consensus"
)

// commands of a scenario. N, A and B are members.
var commands map[string]func(s *Scenario, args []string) error

func init() {
	commands = map[string]func(s *Scenario, args []string) error{
		"cluster":         (*Scenario).cluster,  // N [stores] [election=500ms] [heartbeat=100ms] [rates=1,1,1] [snapshot=ENTRIES] [kept=ENTRIES] [log=ENTRIES] [message=ENTRIES]
		"campaign":        (*Scenario).campaign, // N: phase one at once
		"prevote":         (*Scenario).prevote,  // N: as when its election timer runs out
		"deliver":         (*Scenario).deliver,  // A>B [TYPE] [COUNT] [skip=N]: what is under way now, in order; * for any
		"drop":            (*Scenario).drop,     // A>B [TYPE] [COUNT] [skip=N]
		"dup":             (*Scenario).dup,      // A>B [TYPE] [COUNT] [skip=N]: deliver, and keep a copy under way
		"keep":            (*Scenario).keep,     // A>B [TYPE] [COUNT] [skip=N]: remember what is under way
		"replay":          (*Scenario).replay,   // what was kept is under way again
		"cut":             (*Scenario).cut,      // A>B ...: what is sent there from now on is lost
		"heal":            (*Scenario).heal,
		"persist":         (*Scenario).persist,        // N [COUNT]: the disk makes writes durable and notifies the core
		"write":           (*Scenario).write,          // N COUNT: the disk makes writes durable without notifying the core
		"settle":          (*Scenario).settleUp,       // everything is delivered and synced until nothing moves
		"until":           (*Scenario).until,          // N KEY=VALUE...: as settle, but stops as soon as "expect" would pass
		"crash":           (*Scenario).crash,          // N: what is not durable is lost
		"restart":         (*Scenario).restart,        // N: it crashes first, if it is up
		"pause":           (*Scenario).pause,          // N: it does nothing until "resume"
		"resume":          (*Scenario).resume,         // N
		"time":            (*Scenario).time,           // DURATION [settle]: passes in steps of 10ms
		"beat":            (*Scenario).heartbeat,      // N: a heartbeat to all
		"propose":         (*Scenario).propose,        // N TEXT...
		"chunk":           (*Scenario).chunk,          // N: the next chunk of its own snapshot
		"read":            (*Scenario).read,           // N: the disk answers a read of a chunk
		"handover":        (*Scenario).handOver,       // N [SUCCESSOR]
		"lost":            (*Scenario).lost,           // N M: N's connection from M ends by itself
		"machine":         (*Scenario).machine,        // N [NUMBER]: a new machine with a new store, which is to be node N or NUMBER
		"change":          (*Scenario).change,         // N LIST [frozen: no time passes]: N is asked to change the members to LIST, such as 1,2,3+4, where 4 is a learner
		"join":            (*Scenario).join,           // N M: N starts for the first time, with the list that M has
		"move":            (*Scenario).move,           // N ADDRESS: N listens there from now on, and later lists say so
		"redial":          (*Scenario).redial,         // N...: says hello again to all that it dials
		"slow-rejections": (*Scenario).slowRejections, // from now on the rejection of a hello is a message
		"trust":           (*Scenario).trust,          // N...: stops waiting for the others' verdicts on its process
		"timeout":         (*Scenario).timeOut,        // N: its election timer runs out
		"expect-refusal":  (*Scenario).expectRefusal,  // N LIST: as change, but N must refuse
		"expect":          (*Scenario).expect,         // N KEY=VALUE...
		"expect-log":      (*Scenario).expectLog,      // N SLOT:BALLOT:TEXT...: the log in memory
		"expect-pending":  (*Scenario).expectPending,  // COUNT: messages under way
		"quiet":           (*Scenario).quiet,          // COMMAND...: without printing what is done
	}
}

func (s *Scenario) cluster(args []string) error {
	cfg := consensus.Config{DriftPPM: Drift * 1_000_000}
	rates := make([]float64, number(args[0]))
	for i := range rates {
		rates[i] = 1
	}
	stores := false
	for _, arg := range args[1:] {
		key, value, _ := strings.Cut(arg, "=")
		switch key {
		case "stores":
			stores = true
		case "election":
			cfg.ElectionTimeout = consensus.MonotonicTime(duration(value))
		case "heartbeat":
			cfg.Heartbeat = consensus.MonotonicTime(duration(value))
		case "snapshot":
			cfg.SnapshotBytes = uint64(number(value)) * consensus.EntryOverhead
		case "kept":
			cfg.Limits.KeptBytes = uint64(number(value)) * consensus.EntryOverhead
			cfg.Limits.AwaitedBytes = cfg.Limits.KeptBytes
		case "log":
			cfg.Limits.LogBytes = uint64(number(value)) * consensus.EntryOverhead
		case "message":
			cfg.Limits.MessageBytes = uint64(number(value)) * consensus.EntryOverhead
		case "rates":
			for i, rate := range strings.Split(value, ",") {
				f, err := strconv.ParseFloat(rate, 64)
				if err != nil {
					return err
				}
				rates[i] = f
			}
		default:
			return fmt.Errorf("unknown setting %s", key)
		}
	}
	if cfg.ElectionTimeout != 0 && cfg.Heartbeat == 0 {
		// Each answer would cause the next heartbeat, so that settle would never end.
		return fmt.Errorf("election needs a heartbeat above zero")
	}
	switch {
	case !stores:
		s.Sim = NewSimulation(cfg, rates)
	case len(rates) == 1:
		s.Sim = NewSoleVoter(cfg, rates[0])
	default:
		s.Sim = NewCluster(cfg, rates)
	}
	s.Sim.noted = true
	return nil
}

func number(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		panic(err)
	}
	return n
}

func duration(text string) time.Duration {
	d, err := time.ParseDuration(text)
	if err != nil {
		panic(err)
	}
	if d < 0 {
		panic(fmt.Errorf("the duration %s is negative", text))
	}
	return d
}

func (s *Scenario) member(text string) *Member { return s.Sim.Members[number(text)-1] }

func (s *Scenario) campaign(args []string) error {
	m := s.member(args[0])
	m.Core.Probe().Campaign()
	m.Settle()
	s.show()
	return nil
}

func (s *Scenario) prevote(args []string) error {
	m := s.member(args[0])
	m.Core.Probe().PreVote()
	m.Settle()
	s.show()
	return nil
}

// matching takes the messages under way that args name out of the network:
// A>B, then a type, a number of messages, and how many to skip before them, each of
// which may be missing.
func (s *Scenario) matching(args []string) ([]Packet, error) {
	from, to, ok := strings.Cut(args[0], ">")
	if !ok {
		return nil, fmt.Errorf("%s is not A>B", args[0])
	}
	kind, most, skip := "", len(s.Sim.Net), 0
	for _, arg := range args[1:] {
		if n, err := strconv.Atoi(arg); err == nil {
			most = n
		} else if n, ok := strings.CutPrefix(arg, "skip="); ok {
			skip = number(n)
		} else {
			kind = arg
		}
	}
	var taken []Packet
	s.Sim.Net = slices.DeleteFunc(s.Sim.Net, func(p Packet) bool {
		if from != "*" && consensus.NodeID(number(from)) != p.From || to != "*" && consensus.NodeID(number(to)) != p.To ||
			kind != "" && kind != p.Name() || len(taken) == most {
			return false
		}
		if skip > 0 {
			skip--
			return false
		}
		taken = append(taken, p)
		return true
	})
	if len(taken) == 0 {
		var all strings.Builder
		for _, p := range s.Sim.Net {
			fmt.Fprintf(&all, "\n%d>%d %s", p.From, p.To, cmp.Or(printMessage(&p.M), p.Name()))
		}
		return nil, fmt.Errorf("there is no such message, but only%s", all.String())
	}
	return taken, nil
}

func (s *Scenario) deliver(args []string) error {
	packets, err := s.matching(args)
	for _, p := range packets {
		s.Sim.Deliver(p)
		s.lose()
	}
	s.show()
	return err
}

func (s *Scenario) drop(args []string) error {
	_, err := s.matching(args)
	return err
}

func (s *Scenario) dup(args []string) error {
	packets, err := s.matching(args)
	s.Sim.Net = append(s.Sim.Net, packets...)
	for _, p := range packets {
		s.Sim.Deliver(p)
	}
	s.show()
	return err
}

func (s *Scenario) keep(args []string) error {
	packets, err := s.matching(args)
	s.Sim.Net = append(s.Sim.Net, packets...)
	s.kept = append(s.kept, packets...)
	return err
}

func (s *Scenario) replay([]string) error {
	s.Sim.Net = append(s.Sim.Net, s.kept...)
	s.kept = nil
	return nil
}

func (s *Scenario) cut(args []string) error {
	for _, arg := range args {
		from, to, _ := strings.Cut(arg, ">")
		s.cuts[[2]consensus.NodeID{consensus.NodeID(number(from)), consensus.NodeID(number(to))}] = true
	}
	s.lose()
	return nil
}

func (s *Scenario) heal([]string) error {
	clear(s.cuts)
	return nil
}

// lose drops what is under way over links that are cut.
func (s *Scenario) lose() {
	s.Sim.Net = slices.DeleteFunc(s.Sim.Net, func(p Packet) bool { return s.cuts[[2]consensus.NodeID{p.From, p.To}] })
}

func (s *Scenario) persist(args []string) error {
	m := s.member(args[0])
	n := len(m.Disk.Waiting)
	if len(args) > 1 {
		n = number(args[1])
	}
	if n == 0 {
		return fmt.Errorf("nothing waits for the disk")
	}
	m.Sync(n, true)
	s.show()
	return nil
}

func (s *Scenario) write(args []string) error {
	s.member(args[0]).Sync(number(args[1]), false)
	return nil
}

func (s *Scenario) crash(args []string) error {
	s.member(args[0]).Crash(0)
	return nil
}

func (s *Scenario) restart(args []string) error {
	s.member(args[0]).Start()
	s.show()
	return nil
}

func (s *Scenario) pause(args []string) error {
	s.paused[consensus.NodeID(number(args[0]))] = true
	return nil
}

func (s *Scenario) resume(args []string) error {
	m := s.member(args[0])
	delete(s.paused, m.ID)
	m.Settle()
	s.show()
	return nil
}

func (s *Scenario) time(args []string) error {
	const step = 10 * time.Millisecond
	for d := duration(args[0]); d > 0; d -= step {
		s.Sim.Now += float64(min(d, step))
		for _, m := range s.Sim.Members {
			if m.Core != nil && !s.paused[m.ID] {
				m.Settle()
			}
		}
		s.lose()
		if len(args) > 1 {
			s.settleAll()
		}
	}
	s.show()
	return nil
}

func (s *Scenario) settleUp([]string) error {
	s.settleAll()
	s.show()
	return nil
}

// settleAll moves everything that can move without time passing.
func (s *Scenario) settleAll() {
	for moved := true; moved; {
		moved = false
		for _, m := range s.Sim.Members {
			if m.Core == nil || s.paused[m.ID] {
				continue
			}
			for _, act := range []func() bool{m.SyncAll, m.ReadAll, m.ChunkAll} {
				moved = act() || moved
			}
		}
		s.lose()
		var net []Packet
		s.Sim.Net = slices.DeleteFunc(s.Sim.Net, func(p Packet) bool {
			if s.paused[p.To] {
				return false
			}
			net = append(net, p)
			return true
		})
		for _, p := range net {
			s.Sim.Deliver(p)
			moved = true
		}
	}
}

// until takes the steps of settleAll one at a time: first the oldest message, and else a disk.
func (s *Scenario) until(args []string) error {
	defer s.show()
	for {
		err := s.expect(args)
		if err == nil || !s.moveOne() {
			return err
		}
	}
}

func (s *Scenario) moveOne() bool {
	s.lose()
	if i := slices.IndexFunc(s.Sim.Net, func(p Packet) bool { return !s.paused[p.To] }); i >= 0 {
		p := s.Sim.Net[i]
		s.Sim.Net = slices.Delete(s.Sim.Net, i, i+1)
		s.Sim.Deliver(p)
		return true
	}
	return slices.ContainsFunc(s.Sim.Members, func(m *Member) bool {
		return m.Core != nil && !s.paused[m.ID] && (m.SyncAll() || m.ReadAll() || m.ChunkAll())
	})
}

func (s *Scenario) heartbeat(args []string) error {
	s.member(args[0]).Heartbeat()
	s.show()
	return nil
}

func (s *Scenario) propose(args []string) error {
	m := s.member(args[0])
	m.Core.Tick(m.Clock())
	m.Core.Propose([]byte(strings.Join(args[1:], " ")))
	m.Finish()
	s.show()
	return nil
}

func (s *Scenario) chunk(args []string) error {
	s.member(args[0]).Chunk()
	s.show()
	return nil
}

func (s *Scenario) read(args []string) error {
	s.member(args[0]).read()
	s.show()
	return nil
}

func (s *Scenario) handOver(args []string) error {
	m := s.member(args[0])
	if len(args) == 1 {
		m.Core.TransferLeadership()
	} else if err := m.Core.TransferTo(s.member(args[1]).Node); err != nil {
		return err
	}
	m.Settle()
	s.show()
	return nil
}

func (s *Scenario) lost(args []string) error {
	m := s.member(args[0])
	m.Core.PeerDisconnected(s.member(args[1]).ID)
	m.Settle()
	s.show()
	return nil
}

func (s *Scenario) quiet(args []string) error {
	err := s.run(args)
	s.out.Reset()
	return err
}
