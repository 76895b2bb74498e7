package checker

import (
	"fmt"
	"slices"
	"time"

	"ticketing/jepsen/record"
)

// transferEvery is the longest time that a teller may need for one transfer, on average.
// A client that works once and then fails for the rest of the run must not pass.
const transferEvery = 30 * time.Second

// TellerTally counts the transfers of one teller.
type TellerTally struct {
	Name                          string
	Done, Refused, Failed, Killed int // by outcome
	Stale, StaleRefused           int // see record.Transfer.Stale
}

// BankTally sums up the bank of a run.
type BankTally struct {
	Tellers                    []TellerTally
	Audits, Committed          int
	OpeningTotal, ClosingTotal int64
}

// TallyBank returns nil for a run without a bank.
func TallyBank(r *record.Run) *BankTally {
	if len(r.Tellers) == 0 {
		return nil
	}
	tally := &BankTally{Audits: len(r.Audits), OpeningTotal: r.Opening * int64(r.Accounts)}
	for _, name := range r.Tellers {
		tally.Tellers = append(tally.Tellers, TellerTally{Name: name})
	}
	for i := range r.Transfers {
		t := &r.Transfers[i]
		tally.Tellers[slices.Index(r.Tellers, t.Teller)].add(t)
	}
	for _, a := range r.Audits {
		tally.Committed += len(a.Committed)
		tally.ClosingTotal = total(a.Balances)
	}
	return tally
}

func (c *TellerTally) add(t *record.Transfer) {
	switch t.Outcome {
	case record.TransferDone:
		c.Done++
	case record.TransferRefused:
		c.Refused++
	case record.TransferFailed:
		c.Failed++
	case record.TransferKilled:
		c.Killed++
	}
	if t.Stale {
		c.Stale++
		if t.Outcome == record.TransferRefused {
			c.StaleRefused++
		}
	}
}

func total(balances []int64) (sum int64) {
	for _, balance := range balances {
		sum += balance
	}
	return sum
}

// judgeBank: the total never changes, each balance follows from the committed transfers,
// and the database agrees with what the tellers reported.
func judgeBank(r *record.Run) record.Verdict {
	b := books{verdict: fine(Bank), transfers: map[int]*record.Transfer{}, committed: map[int]bool{}}
	b.balances = slices.Repeat([]int64{r.Opening}, r.Accounts)
	for i := range r.Transfers {
		b.transfers[r.Transfers[i].ID] = &r.Transfers[i]
	}
	for i := range r.Audits {
		b.compare(&r.Audits[i])
	}
	for i := range r.Transfers {
		switch t := &r.Transfers[i]; {
		case t.Outcome == record.TransferDone && !b.committed[t.ID]:
			b.violate(t.Return, "A transfer that was reported as done is missing", "%s is not in the database", describe(t))
		case t.Outcome == record.TransferRefused && b.committed[t.ID]:
			b.violate(t.Return, "A transfer that the fence refused is committed", "%s is in the database", describe(t))
		}
	}
	requireEnough(&b.verdict, r)
	return b.verdict
}

// books are what the database must hold, given the transfers that it has committed so far.
type books struct {
	verdict   record.Verdict
	transfers map[int]*record.Transfer
	committed map[int]bool
	balances  []int64
}

func (b *books) compare(a *record.Audit) {
	var stale string // the likely cause of a wrong balance
	for _, id := range a.Committed {
		t := b.transfers[id]
		if t == nil || b.committed[id] {
			b.violate(a.At, "The database has a transfer that nobody ordered", "transfer %d was not ordered, or is committed twice", id)
			continue
		}
		b.committed[id] = true
		b.balances[t.From] -= t.Amount
		b.balances[t.To] += t.Amount
		if t.Stale {
			stale += "; the stale holder's " + describe(t) + " was committed"
		}
	}
	for account, balance := range a.Balances {
		if want := b.balances[account]; balance != want {
			b.violate(a.At, "An update of a balance was lost", "account %d has %d, but its committed transfers make %d%s", account, balance, want, stale)
		}
	}
	if got, want := total(a.Balances), total(b.balances); got != want {
		b.violate(a.At, "The bank's total changed", "the total went from %d to %d%s", want, got, stale)
	}
	copy(b.balances, a.Balances) // or every later audit would report the same loss again
}

func (b *books) violate(at int64, summary, format string, args ...any) {
	violate(&b.verdict, record.Violation{At: at, Summary: summary}, "at %.3fs %s", seconds(at), fmt.Sprintf(format, args...))
}

func describe(t *record.Transfer) string {
	return fmt.Sprintf("transfer %d (%s, %d from account %d to %d, key %s, token %d)", t.ID, t.Teller, t.Amount, t.From, t.To, t.Key, t.Token)
}

// requireEnough makes the verdict vacuous unless every client and the fence were put to the test.
func requireEnough(v *record.Verdict, r *record.Run) {
	least := max(1, int(r.End/int64(transferEvery)))
	var refused, killed int
	for _, teller := range TallyBank(r).Tellers {
		if teller.Done < least {
			addFinding(v, record.Vacuous, "the teller %s made %d transfers, at least %d required", teller.Name, teller.Done, least)
		}
		if teller.Stale == 0 {
			addFinding(v, record.Vacuous, "the teller %s was never stopped until its lock had passed on", teller.Name)
		}
		refused, killed = refused+teller.StaleRefused, killed+teller.Killed
	}
	if refused == 0 {
		addFinding(v, record.Vacuous, "the fence never refused a stale holder")
	}
	if killed == 0 {
		addFinding(v, record.Vacuous, "no teller was killed")
	}
}
