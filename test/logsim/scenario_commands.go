package logsim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ticketing/consensus"
)

// commands of a scenario. N, A and B are members.
var commands map[string]func(s *scenario, args []string) error

func init() {
	commands = map[string]func(s *scenario, args []string) error{
		"cluster":        (*scenario).cluster,  // N [election=500ms] [heartbeat=100ms] [rates=1,1,1] [snapshot=ENTRIES] [kept=ENTRIES] [log=ENTRIES] [message=ENTRIES]
		"campaign":       (*scenario).campaign, // N: phase one at once
		"prevote":        (*scenario).prevote,  // N: as when its election timer runs out
		"deliver":        (*scenario).deliver,  // A>B [TYPE] [COUNT]: what is under way now, in order; * for any
		"drop":           (*scenario).drop,     // A>B [TYPE] [COUNT]
		"dup":            (*scenario).dup,      // A>B [TYPE] [COUNT]: deliver, and keep a copy under way
		"keep":           (*scenario).keep,     // A>B [TYPE] [COUNT]: remember what is under way
		"replay":         (*scenario).replay,   // what was kept is under way again
		"cut":            (*scenario).cut,      // A>B ...: what is sent there from now on is lost
		"heal":           (*scenario).heal,
		"persist":        (*scenario).persist,       // N [COUNT]: the disk makes writes durable and notifies the core
		"write":          (*scenario).write,         // N COUNT: the disk makes writes durable without notifying the core
		"settle":         (*scenario).settleUp,      // everything is delivered and synced until nothing moves
		"crash":          (*scenario).crash,         // N: what is not durable is lost
		"restart":        (*scenario).restart,       // N
		"pause":          (*scenario).pause,         // N: it does nothing until "resume"
		"resume":         (*scenario).resume,        // N
		"time":           (*scenario).time,          // DURATION [settle]: passes in steps of 10ms
		"beat":           (*scenario).heartbeat,     // N: a heartbeat to all
		"propose":        (*scenario).propose,       // N TEXT...
		"chunk":          (*scenario).chunk,         // N: the next chunk of its own snapshot
		"read":           (*scenario).read,          // N: the disk answers a read of a chunk
		"handover":       (*scenario).handOver,      // N
		"lost":           (*scenario).lost,          // N M: N's connection from M ends by itself
		"expect":         (*scenario).expect,        // N KEY=VALUE...
		"expect-log":     (*scenario).expectLog,     // N SLOT:BALLOT:TEXT...: the log in memory
		"expect-pending": (*scenario).expectPending, // COUNT: messages under way
		"quiet":          (*scenario).quiet,         // COMMAND...: without printing what is done
	}
}

func (s *scenario) cluster(args []string) error {
	cfg := consensus.Config{DriftPPM: Drift * 1_000_000}
	rates := make([]float64, number(args[0]))
	for i := range rates {
		rates[i] = 1
	}
	for _, arg := range args[1:] {
		key, value, _ := strings.Cut(arg, "=")
		switch key {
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
	s.sim = NewSimulation(cfg, rates)
	s.sim.noted = true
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
	return d
}

func (s *scenario) member(text string) *Member { return s.sim.Members[number(text)-1] }

func (s *scenario) campaign(args []string) error {
	m := s.member(args[0])
	m.Core.Probe().Campaign()
	m.Settle()
	s.show()
	return nil
}

func (s *scenario) prevote(args []string) error {
	m := s.member(args[0])
	m.Core.Probe().PreVote()
	m.Settle()
	s.show()
	return nil
}

// matching takes the messages under way that args name out of the network:
// A>B, then a type and a number of messages, each of which may be missing.
func (s *scenario) matching(args []string) ([]Packet, error) {
	from, to, ok := strings.Cut(args[0], ">")
	if !ok {
		return nil, fmt.Errorf("%s is not A>B", args[0])
	}
	kind, most := "", len(s.sim.Net)
	for _, arg := range args[1:] {
		if n, err := strconv.Atoi(arg); err == nil {
			most = n
		} else {
			kind = arg
		}
	}
	var taken []Packet
	s.sim.Net = slices.DeleteFunc(s.sim.Net, func(p Packet) bool {
		if from != "*" && consensus.NodeID(number(from)) != p.From || to != "*" && consensus.NodeID(number(to)) != p.To ||
			kind != "" && kind != messageNames[p.M.Type] || len(taken) == most {
			return false
		}
		taken = append(taken, p)
		return true
	})
	if len(taken) == 0 {
		var all strings.Builder
		for _, p := range s.sim.Net {
			fmt.Fprintf(&all, "\n%d>%d %s", p.From, p.To, printMessage(&p.M))
		}
		return nil, fmt.Errorf("there is no such message, but only%s", all.String())
	}
	return taken, nil
}

func (s *scenario) deliver(args []string) error {
	packets, err := s.matching(args)
	for _, p := range packets {
		s.sim.Deliver(p)
		s.lose()
	}
	s.show()
	return err
}

func (s *scenario) drop(args []string) error {
	_, err := s.matching(args)
	return err
}

func (s *scenario) dup(args []string) error {
	packets, err := s.matching(args)
	s.sim.Net = append(s.sim.Net, packets...)
	for _, p := range packets {
		s.sim.Deliver(p)
	}
	s.show()
	return err
}

func (s *scenario) keep(args []string) error {
	packets, err := s.matching(args)
	s.sim.Net = append(s.sim.Net, packets...)
	s.kept = append(s.kept, packets...)
	return err
}

func (s *scenario) replay([]string) error {
	s.sim.Net = append(s.sim.Net, s.kept...)
	s.kept = nil
	return nil
}

func (s *scenario) cut(args []string) error {
	for _, arg := range args {
		from, to, _ := strings.Cut(arg, ">")
		s.cuts[[2]consensus.NodeID{consensus.NodeID(number(from)), consensus.NodeID(number(to))}] = true
	}
	s.lose()
	return nil
}

func (s *scenario) heal([]string) error {
	clear(s.cuts)
	return nil
}

// lose drops what is under way over links that are cut.
func (s *scenario) lose() {
	s.sim.Net = slices.DeleteFunc(s.sim.Net, func(p Packet) bool { return s.cuts[[2]consensus.NodeID{p.From, p.To}] })
}

func (s *scenario) persist(args []string) error {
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

func (s *scenario) write(args []string) error {
	s.member(args[0]).Sync(number(args[1]), false)
	return nil
}

func (s *scenario) crash(args []string) error {
	s.member(args[0]).Crash(0)
	return nil
}

func (s *scenario) restart(args []string) error {
	s.member(args[0]).Start()
	s.show()
	return nil
}

func (s *scenario) pause(args []string) error {
	s.paused[consensus.NodeID(number(args[0]))] = true
	return nil
}

func (s *scenario) resume(args []string) error {
	m := s.member(args[0])
	delete(s.paused, m.ID)
	m.Settle()
	s.show()
	return nil
}

func (s *scenario) time(args []string) error {
	const step = 10 * time.Millisecond
	for d := duration(args[0]); d > 0; d -= step {
		s.sim.Now += float64(min(d, step))
		for _, m := range s.sim.Members {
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

func (s *scenario) settleUp([]string) error {
	s.settleAll()
	s.show()
	return nil
}

// settleAll moves everything that can move without time passing.
func (s *scenario) settleAll() {
	for moved := true; moved; {
		moved = false
		for _, m := range s.sim.Members {
			if m.Core == nil || s.paused[m.ID] {
				continue
			}
			for _, act := range []func() bool{m.SyncAll, m.ReadAll, m.ChunkAll} {
				moved = act() || moved
			}
		}
		s.lose()
		var net []Packet
		s.sim.Net = slices.DeleteFunc(s.sim.Net, func(p Packet) bool {
			if s.paused[p.To] {
				return false
			}
			net = append(net, p)
			return true
		})
		for _, p := range net {
			s.sim.Deliver(p)
			moved = true
		}
	}
}

func (s *scenario) heartbeat(args []string) error {
	s.member(args[0]).Heartbeat()
	s.show()
	return nil
}

func (s *scenario) propose(args []string) error {
	m := s.member(args[0])
	m.Core.Tick(m.Clock())
	m.Core.Propose([]byte(strings.Join(args[1:], " ")))
	m.Finish()
	s.show()
	return nil
}

func (s *scenario) chunk(args []string) error {
	s.member(args[0]).Chunk()
	s.show()
	return nil
}

func (s *scenario) read(args []string) error {
	s.member(args[0]).read()
	s.show()
	return nil
}

func (s *scenario) handOver(args []string) error {
	m := s.member(args[0])
	m.Core.TransferLeadership()
	m.Settle()
	s.show()
	return nil
}

func (s *scenario) lost(args []string) error {
	m := s.member(args[0])
	m.Core.PeerDisconnected(s.member(args[1]).ID)
	m.Settle()
	s.show()
	return nil
}

func (s *scenario) quiet(args []string) error {
	err := s.run(args)
	s.out.Reset()
	return err
}
