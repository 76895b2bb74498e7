package checker_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"ticketing/jepsen/checker"
	"ticketing/jepsen/record"
)

// soundBank passes, with no transfer to spare.
func soundBank() *record.Run {
	return &record.Run{
		Bank: record.Bank{Tellers: []string{"go", "java"}, Fence: "on", Accounts: 3, Opening: 100},
		Transfers: []record.Transfer{
			{ID: 1, Teller: "go", From: 0, To: 1, Amount: 10, Outcome: record.TransferDone},
			{ID: 2, Teller: "java", From: 1, To: 2, Amount: 5, Outcome: record.TransferDone},
			{ID: 3, Teller: "go", From: 0, To: 1, Amount: 1, Outcome: record.TransferRefused, Stale: true},
			{ID: 4, Teller: "java", From: 2, To: 0, Amount: 2, Outcome: record.TransferFailed, Stale: true},
			{ID: 5, Teller: "go", From: 2, To: 0, Amount: 3, Outcome: record.TransferKilled},
		},
		Audits: []record.Audit{
			{At: 1, Balances: []int64{90, 110, 100}, Committed: []int{1}},
			{At: 2, Balances: []int64{93, 105, 102}, Committed: []int{2, 5}},
		},
	}
}

func bankVerdict(r *record.Run) record.Verdict {
	verdicts, _ := checker.Judge(r, checker.Options{})
	return verdicts[slices.IndexFunc(verdicts, func(v record.Verdict) bool { return v.Check == checker.Bank })]
}

func TestTheBanksVerdict(t *testing.T) {
	audit := func(committed int, balances ...int64) func(*record.Run) {
		return func(r *record.Run) {
			r.Audits = append(r.Audits, record.Audit{At: 3, Balances: balances, Committed: []int{committed}})
		}
	}
	outcome := func(id int, outcome string) func(*record.Run) {
		return func(r *record.Run) { r.Transfers[id-1].Outcome = outcome }
	}
	for name, c := range map[string]struct {
		change       func(*record.Run)
		result, says string
	}{
		"nothing is wrong":               {func(*record.Run) {}, record.OK, ""},
		"a failed transfer is committed": {audit(4, 95, 105, 100), record.OK, ""},
		"the total changes":              {audit(4, 92, 105, 98), record.Violated, "the total went from 300 to 295"},
		"only the balances are wrong":    {audit(4, 92, 105, 103), record.Violated, "account 0 has 92, but its committed transfers make 95; the stale holder's transfer 4"},
		"a later audit is right again":   {func(r *record.Run) { r.Audits[0].Balances = []int64{100, 100, 100} }, record.Violated, "account 0 has 100"},
		"a transfer is committed twice":  {audit(1, 83, 115, 102), record.Violated, "committed twice"},
		"nobody ordered a transfer":      {audit(9, 93, 105, 102), record.Violated, "transfer 9 was not ordered"},
		"a refused one is committed":     {audit(3, 92, 106, 102), record.Violated, "token 0) is in the database"},
		"a transfer is done and missing": {outcome(4, record.TransferDone), record.Violated, "is not in the database"},
		"a teller made no transfer":      {outcome(2, record.TransferFailed), record.Vacuous, "java made 0 transfers"},
		"too few for a long run":         {func(r *record.Run) { r.End = int64(time.Minute) }, record.Vacuous, "go made 1 transfers, at least 2"},
		"a teller was never stale":       {func(r *record.Run) { r.Transfers[3].Stale = false }, record.Vacuous, "java was never stopped"},
		"the fence refused nobody":       {outcome(3, record.TransferFailed), record.Vacuous, "never refused a stale holder"},
		"no teller was killed":           {outcome(5, record.TransferFailed), record.Vacuous, "no teller was killed"},
	} {
		r := soundBank()
		c.change(r)
		if v := bankVerdict(r); v.Result != c.result || !strings.Contains(strings.Join(v.Findings, "\n"), c.says) {
			t.Errorf("%s: got %s %q, want %s %q", name, v.Result, v.Findings, c.result, c.says)
		}
	}
}

func TestABankIsJudgedAlikeAfterItWasStored(t *testing.T) {
	r, dir := soundBank(), t.TempDir()
	r.Audits[1].Balances[0]++
	if err := record.Write(dir, r); err != nil {
		t.Fatal(err)
	}
	stored, err := record.Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := bankVerdict(stored), bankVerdict(r); got.Result != record.Violated || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	for says, spoil := range map[string]func(*record.Run){
		`transfers.jsonl:1: "teller"`:  func(r *record.Run) { r.Transfers[0].Teller = "cobol" },
		`transfers.jsonl:2: "outcome"`: func(r *record.Run) { r.Transfers[1].Outcome = "" },
		`transfers.jsonl:1: "from"`:    func(r *record.Run) { r.Transfers[0].To = 3 },
		`audits.jsonl:1: "balances"`:   func(r *record.Run) { r.Audits[0].Balances = nil },
		`run.json: "accounts"`:         func(r *record.Run) { r.Accounts = -1 },
	} {
		r := soundBank()
		spoil(r)
		if err := record.Write(dir, r); err != nil {
			t.Fatal(err)
		}
		if _, err := record.Read(dir); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("got %v, want %s", err, says)
		}
	}
}
