package main

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"slices"

	"github.com/alecthomas/kong"

	"ticketing/jepsen/bank"
	"ticketing/jepsen/checker"
	"ticketing/jepsen/record"
)

// findTellers checks --bank.
func (s *settings) findTellers() error {
	var names []string
	for i, program := range s.Bank {
		program = kong.ExpandPath(program)
		s.Bank[i] = program
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("--bank must name executables: %w", err)
		}
		if slices.Contains(names, bank.Name(program)) {
			return fmt.Errorf("--bank has two tellers with the name %s", bank.Name(program))
		}
		names = append(names, bank.Name(program))
	}
	return nil
}

func (s *settings) prepareBank(ctx context.Context, t *target) (*bank.Bank, error) {
	o := bank.Options{Tellers: s.Bank, Fence: s.BankFence, Seed: s.Seed, Dir: s.Out, Addrs: t.own.AllAddrs(), SecretFile: t.secretFile}
	for n := 1; n <= t.own.Size(); n++ {
		o.HTTP = append(o.HTTP, t.own.HTTP(n))
	}
	return bank.Prepare(ctx, o)
}

func printBank(w io.Writer, r *record.Run) {
	tally := checker.TallyBank(r)
	if tally == nil {
		return
	}
	fmt.Fprintln(w, "    done  refused   failed   killed    stale  stale and refused  teller")
	for _, t := range tally.Tellers {
		fmt.Fprintf(w, "%8d %8d %8d %8d %8d %18d  %s\n", t.Done, t.Refused, t.Failed, t.Killed, t.Stale, t.StaleRefused, t.Name)
	}
	fmt.Fprintf(w, "the bank (fence: %s) committed %d transfers and had %d audits; its total was %d at the start and %d at the end\n",
		r.Fence, tally.Committed, tally.Audits, tally.OpeningTotal, tally.ClosingTotal)
}
