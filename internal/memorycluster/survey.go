package memorycluster

import (
	"fmt"
	"iter"
	"time"

	"ticketing/consensus"
	"ticketing/internal/bootstrap"
	"ticketing/proto/peer"
)

// survey is what the other machines have said lately. No question waits for an earlier one to end, so a silent
// machine holds up nothing, and the next answer arrives before a lost one is missed.
type survey struct {
	others []other
	// round rises whenever the answers so far must not count any more, nor those that are still to come. That is so
	// when this process enters or leaves a cluster, finds a leader, or wants to stop.
	round uint64
}

// other is one entry of --members that is not this machine's.
type other struct {
	bootstrap.Machine
	place int

	askAt instant
	// settled is when the latest question was asked that has ended. Several can be under way, and end in any order.
	settled instant

	answer      peer.Presence
	answerUntil instant
	arrived     instant
	// failure is why the last question got no answer. The answer before it still counts, because a process
	// closes its port for a moment whenever it enters or leaves a cluster.
	failure string

	// asker is the store that has asked from there with the same settings. That counts until askerUntil.
	asker      consensus.StoreID
	askerUntil instant
}

func (o *other) node() consensus.NodeID { return consensus.NodeID(o.place + 1) }

func newSurvey(plan *bootstrap.Plan) (s survey) {
	for i, m := range plan.Machines {
		if m != plan.Own {
			s.others = append(s.others, other{Machine: m, place: i})
		}
	}
	return s
}

// at returns the machine with that peer address, or nil.
func (s *survey) at(entry string) *other {
	for i := range s.others {
		if s.others[i].IsAt(entry) {
			return &s.others[i]
		}
	}
	return nil
}

// answering yields the machines whose answers count now, by rising place.
func (s *survey) answering(now instant) iter.Seq[*other] {
	return func(yield func(*other) bool) {
		for i := range s.others {
			if o := &s.others[i]; now < o.answerUntil && !yield(o) {
				return
			}
		}
	}
}

// restart forgets all answers, and asks again at once.
func (s *survey) restart() {
	s.round++
	for i := range s.others {
		s.others[i].answerUntil, s.others[i].askAt = 0, 0
	}
}

// Question is to be put to the peer port at To. The driver calls Process.Answered exactly once for each.
type Question struct {
	To       string
	Presence peer.Presence
	Timeout  time.Duration // after which an answer is of no use

	round uint64
	asked instant
}

func (p *Process) dueQuestions(now instant) (questions []Question) {
	for i := range p.survey.others {
		if o := &p.survey.others[i]; now >= o.askAt {
			o.askAt = now + p.limits.askInterval
			questions = append(questions, Question{
				To: o.Peer, Presence: p.presence(now), Timeout: time.Duration(p.limits.answerLife), round: p.survey.round, asked: now,
			})
		}
	}
	return questions
}

// Answered takes the answer to q, or the reason why there is none.
func (p *Process) Answered(now instant, q *Question, theirs *peer.Presence, err error) {
	if err == nil {
		p.notePresence(now, theirs)
	}
	o := p.survey.at(q.To)
	if q.asked < o.settled {
		return
	}
	o.settled = q.asked
	o.failure = ""
	switch {
	case err != nil:
		o.failure = err.Error()
	case !o.IsAt(theirs.Entry): // a stale name may lead to another of the machines, which must not count twice
		o.failure = fmt.Sprintf("the address leads to the machine %s", theirs.Entry)
	case q.round == p.survey.round:
		o.answer, o.answerUntil, o.arrived = *theirs, q.asked+p.limits.answerLife, now
	}
}
