package bank

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/kit/cluster"
)

// disturbance is what is done to a teller during one transfer.
type disturbance int

const (
	none disturbance = iota
	// stall stops it between its read and its write, until the next holder has made a transfer.
	stall
	// These two kill it, or stop it for longer than its lease, at a random moment.
	kill
	pause
)

// disturbances are the order in which they come to each desk, again and again.
var disturbances = []disturbance{stall, kill, stall, pause}

// desk keeps one process of a teller at work, and replaces it when it has ended.
type desk struct {
	bank    *Bank
	program string
	rand    *rand.Rand
	log     cluster.Log

	teller    *teller // nil: none runs
	disturbed int     // how often so far
}

// work gives one order after another until the bank stops. The first disturbance comes
// early, so that a short run has one for every teller.
func (d *desk) work() {
	for peace := 1; d.bank.sleep(think.draw(d.rand)); {
		next := none
		if peace <= 0 {
			next = disturbances[d.disturbed%len(disturbances)]
		}
		t := d.order()
		happened, err := d.transfer(&t, next)
		if err != nil {
			t.Outcome, t.Error = record.TransferFailed, err.Error()
			d.bank.fail(fmt.Errorf("the teller %s, in transfer %d: %w; its output:\n%s", t.Teller, t.ID, err, d.log.Tail()))
			d.dismiss()
		}
		d.bank.note(t)
		switch {
		case happened:
			d.disturbed++
			peace = peaceLeast + d.rand.IntN(peaceMost-peaceLeast+1)
		case t.Outcome == record.TransferDone:
			peace--
		}
	}
	d.dismiss()
}

func (d *desk) order() record.Transfer {
	branch, picks := d.rand.IntN(branches), d.rand.Perm(accountsPerBranch)
	return record.Transfer{
		ID: d.bank.nextID(), Teller: Name(d.program), Key: fmt.Sprint("bank/", branch), Call: d.bank.now(),
		From: branch*accountsPerBranch + picks[0], To: branch*accountsPerBranch + picks[1], Amount: 1 + d.rand.Int64N(amountMost),
	}
}

func branchOf(t *record.Transfer) int { return t.From / accountsPerBranch }

// transfer carries t out, and reports whether the planned disturbance happened. It may not,
// as when the teller gets no lock. An error is the teller's fault or the harness's.
func (d *desk) transfer(t *record.Transfer, planned disturbance) (happened bool, err error) {
	if d.teller == nil {
		if d.teller, err = startTeller(d.program, d.bank.environment(), &d.log); err != nil {
			return false, err
		}
	}
	random := planned == kill || planned == pause
	early := random && d.rand.IntN(2) == 0 // while it acquires or reads, and otherwise while it writes or releases
	d.teller.say("transfer %d %s %d %d %d", t.ID, t.Key, t.From, t.To, t.Amount)
	if early {
		if err := d.hit(t, planned); err != nil || planned == kill {
			return true, err
		}
	}
	word, rest, err := d.teller.hear()
	if err != nil || word != "read" {
		return early, settle(t, word, rest, err)
	}
	if t.Token, err = strconv.ParseUint(rest, 10, 64); err != nil {
		return early, fmt.Errorf("it reported the token %q", rest)
	}
	if planned == stall {
		err = d.stall(t)
	} else {
		d.teller.say("write")
	}
	if random && !early {
		if err := d.hit(t, planned); err != nil || planned == kill {
			return true, err
		}
	}
	word, rest, heardErr := d.teller.hear()
	return random || t.Stale, settle(t, word, rest, errors.Join(err, heardErr))
}

// settle takes the line with which a teller ends a transfer.
func settle(t *record.Transfer, word, rest string, err error) error {
	switch {
	case err != nil:
		return err
	case word != record.TransferDone && word != record.TransferRefused && word != record.TransferFailed:
		return fmt.Errorf("it printed the unexpected line %q", word+" "+rest)
	case word == record.TransferDone && t.Token == 0:
		return errors.New(`it printed "done" without "read"`)
	}
	t.Outcome, t.Error = word, rest
	return nil
}

// stall lets the teller write only after its successor has. If too many others are stalled,
// it writes at once.
func (d *desk) stall(t *record.Transfer) error {
	select {
	case d.bank.stalls <- struct{}{}:
		defer func() { <-d.bank.stalls }()
	default:
		d.teller.say("write")
		return nil
	}
	stopped, err := stopTree(d.teller.process.PID())
	t.Stale = err == nil && d.bank.awaitSuccessor(t)
	d.teller.say("write") // it finds this line waiting, so its client has no time to warn it
	return errors.Join(err, stopped.resume())
}

// hit kills or pauses the teller a moment from now.
func (d *desk) hit(t *record.Transfer, what disturbance) error {
	time.Sleep(intoStep.draw(d.rand))
	if what == kill {
		t.Outcome = record.TransferKilled
		d.dismiss()
		return nil
	}
	stopped, err := stopTree(d.teller.process.PID())
	d.bank.sleep(pauseLength)
	return errors.Join(err, stopped.resume())
}

// dismiss kills the teller, if one runs.
func (d *desk) dismiss() {
	if d.teller == nil {
		return
	}
	if err := d.teller.kill(); err != nil {
		d.bank.fail(fmt.Errorf("kill the teller %s: %w", Name(d.program), err))
	}
	d.teller = nil
}
