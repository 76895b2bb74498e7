package checker

import (
	"slices"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// register is one that a lock guards, as its facts up to now make it.
type register struct {
	value   int
	highest uint64         // token that it has seen
	read    map[uint64]int // what each token has read, and not yet written
}

// judgeRegisters: each write that was taken is one more than what its token had
// read, and nobody wrote in between, so that values go 1, 2, 3, …; the tokens that
// are served never go back; only a token below the highest is refused.
func judgeRegisters(r *record.Run) record.Verdict {
	v := fine(Register)
	registers := map[string]*register{}
	for i := range r.Facts {
		f := &r.Facts[i]
		reg := registers[f.Key]
		if reg == nil {
			reg = &register{read: map[uint64]int{}}
			registers[f.Key] = reg
		}
		if why := reg.wrong(f); why != "" {
			found := record.Violation{At: f.At, Summary: "A fenced counter went wrong: " + why, Keys: []string{f.Key}}
			if len(v.Findings) < maxFindings {
				found.Ops = grantOf(r.Ops, f)
			}
			violate(&v, found, "%s: at %.6fs counter %q (value %d, highest token %d) recorded %q with token %d, value %d",
				why, seconds(f.At), f.Key, reg.value, reg.highest, f.Kind, f.Token, f.Value)
		}
		reg.take(f)
	}
	return v
}

// wrong says what is wrong with a fact, "" if nothing is.
func (reg *register) wrong(f *record.Fact) string {
	read, has := reg.read[f.Token]
	switch {
	case f.Kind == record.FactRefused && f.Token >= reg.highest:
		return "rejected a current token"
	case f.Kind == record.FactRefused:
		return ""
	case f.Kind == record.FactWritten && has && read != reg.value:
		return "another write in between"
	case f.Token < reg.highest:
		return "accepted a stale token"
	case f.Kind == record.FactRead && f.Value != reg.value:
		return "read a wrong value"
	case f.Kind == record.FactRead:
		return ""
	case !has:
		return "written without a read"
	case f.Value != read+1:
		return "write did not increment the value read"
	}
	return ""
}

func (reg *register) take(f *record.Fact) {
	reg.highest = max(reg.highest, f.Token)
	switch f.Kind {
	case record.FactRead:
		reg.read[f.Token] = f.Value
	case record.FactWritten:
		delete(reg.read, f.Token)
		reg.value = f.Value
	}
}

// grantOf returns the place of the request whose grant a fact follows from.
func grantOf(ops []record.Op, f *record.Fact) []int {
	for i := range ops {
		if o := &ops[i]; o.Outcome == history.Granted && o.Token == f.Token && slices.Contains(o.Keys(), f.Key) {
			return []int{i}
		}
	}
	return nil
}
