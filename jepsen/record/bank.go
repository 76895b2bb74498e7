package record

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Bank describes the bank of a run. A run without tellers has none.
type Bank struct {
	Tellers  []string `json:"tellers,omitempty"` // one for each kind of client
	Fence    string   `json:"fence,omitempty"`   // "on", unless the run is meant to fail
	Accounts int      `json:"accounts,omitempty"`
	Opening  int64    `json:"opening_balance,omitempty"` // of each account
}

// Transfer is an order to a teller, and what came of it.
type Transfer struct {
	ID     int    `json:"id"`
	Teller string `json:"teller"`
	Key    string `json:"key"` // of the lock that guards both accounts
	From   int    `json:"from"`
	To     int    `json:"to"`
	Amount int64  `json:"amount"`

	Call    int64  `json:"call"`
	Return  int64  `json:"return"`
	Token   uint64 `json:"token,omitempty,string"` // known once the teller has read the balances
	Outcome string `json:"outcome"`
	Error   string `json:"error,omitempty"` // in the teller's words
	// Stale says that the teller was stopped between its read and its write, until the next
	// holder of the lock had made a transfer.
	Stale bool `json:"stale,omitempty"`
}

// Outcomes of a transfer. One that failed, or whose teller was killed, may be committed or not.
const (
	TransferDone    = "done"
	TransferRefused = "refused" // by the fence
	TransferFailed  = "failed"
	TransferKilled  = "killed"
)

// Audit is one snapshot of the bank's database.
type Audit struct {
	At       int64   `json:"at"`
	Balances []int64 `json:"balances"` // by account, from 0
	// Committed are the IDs of the transfers in the snapshot that no earlier audit has seen.
	Committed []int `json:"committed"`
}

func (b *Bank) validTransfer(t *Transfer) error {
	outcomes := []string{TransferDone, TransferRefused, TransferFailed, TransferKilled}
	switch {
	case !slices.Contains(b.Tellers, t.Teller):
		return fmt.Errorf(`"teller" is %q, which is not among the "tellers" of run.json`, t.Teller)
	case !slices.Contains(outcomes, t.Outcome):
		return fmt.Errorf(`"outcome" is %q: must be one of %q`, t.Outcome, outcomes)
	case min(t.From, t.To) < 0 || max(t.From, t.To) >= b.Accounts:
		return errors.New(`"from" and "to" must be at least 0, and below the "accounts" of run.json`)
	}
	return validSpan("call", t.Call, "return", t.Return)
}

func (b *Bank) validAudit(a *Audit) (err error) {
	if len(a.Balances) != b.Accounts {
		err = fmt.Errorf(`"balances" must have one number for each of the %d "accounts" of run.json`, b.Accounts)
	}
	return cmp.Or(err, validTime("at", a.At))
}
