package workload

import (
	"fmt"
	"time"

	"ticketing/test/model/history"
)

// Pools and HolderIDs name the workloads of jobs.
const (
	Pools     = "pools"
	HolderIDs = "holder-ids"
)

// newPools: turns at some of a few devices, each of which is a fenced register. As in the workload sets,
// the keys are replaced together, and the keyring holds their common prefix.
func newPools(c *ClientPool, name string) workload { return guard(c, name, 1, setsHold).poolTurn }

// poolTurn is one job. Most learn the log time first, and ask for devices several times with that stamp.
func (w *guarded) poolTurn(c *client) error {
	if !c.percent(poolsStampPercent) {
		return w.useDevices(c, 0)
	}
	told, err := c.ask(history.Op{Kind: history.AskTime, Owner: c.newNumber()})
	for asks := 1 + c.rand.IntN(poolsAsksMost); asks > 0 && err == nil; asks-- {
		err = w.useDevices(c, told.Stamp)
	}
	return err
}

func (w *guarded) useDevices(c *client, stamp uint64) error {
	devices := lettered(w.keys.take(0, 3), poolsDevices)
	if c.percent(poolsPartPercent) { // pools may overlap, and a job may ask for one device by name
		first := c.rand.IntN(len(devices))
		devices = devices[first : first+1+c.rand.IntN(len(devices)-first)]
	}
	o := c.jobAcquire(devices, 1+c.rand.IntN(min(len(devices), poolsTakeMost)), poolsWait)
	o.Stamp = stamp
	lease := c.seconds(setsLease)
	o.LeaseMillis = 1000 * uint32(lease)
	if c.percent(jobsWithdrawPercent) {
		return acquireAndWithdraw(c, o)
	}
	// The acquire is known to be queued once the release behind it is answered.
	granted, err := c.granted(o, releasing(devices[0], noToken))
	if err != nil {
		return err
	}
	for _, got := range granted {
		if err := w.hold(c, got.Got, got.Token, lease); err != nil {
			return err
		}
	}
	return c.pause(poolsThink)
}

// lettered returns n keys that begin with prefix, in the order of their bytes.
func lettered(prefix string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, prefix+string(rune('a'+i)))
	}
	return keys
}

// jobAcquire is the first try of an exclusive S without a holder ID.
func (c *client) jobAcquire(keys []string, take int, wait span) history.Op {
	o := history.Op{Kind: history.Acquire, Request: c.requestNumber(), Limit: 1, Take: take, LeaseMillis: c.millis(jobsLease)}
	if !c.percent(jobsTryPercent) {
		o.WaitMillis = c.millis(wait)
	}
	return o.About(keys)
}

// holderIDs: every client works for any of a few jobs, so several use one holder ID at the same time. A turn is one
// process of a job. It acquires, renews or releases by the ID, and often ends with the lock still held.
func holderIDs(c *client, keys *keyring) error {
	acquire := c.acquireForAJob(keys.take(0, 2))
	var err error
	switch {
	case c.percent(idsStrangerPercent):
		acquire.Holder = ""
		err = acquireAsStranger(c, acquire)
	case c.percent(idsReleasePercent):
		err = releaseByID(c, &acquire)
	case c.percent(idsRenewPercent):
		renewal := c.byID(history.KeepByID, &acquire)
		renewal.LeaseMillis = c.millis(jobsLease)
		_, err = c.ask(renewal)
	case c.percent(jobsWithdrawPercent):
		err = acquireAndWithdraw(c, acquire)
	default:
		err = acquireAsHolder(c, acquire)
	}
	if err != nil {
		return err
	}
	return c.pause(idsThink)
}

// acquireForAJob asks for a lock, a place in a semaphore, or two of three devices. Each of these has its own jobs.
func (c *client) acquireForAJob(prefix string) history.Op {
	var o history.Op
	kind := c.rand.IntN(3)
	switch kind {
	case 0:
		o = c.jobAcquire([]string{prefix + "-lock"}, 1, idsWait)
	case 1:
		o = c.jobAcquire([]string{prefix + "-places"}, 1, idsWait)
		if !c.percent(idsConflictPercent) {
			o.Limit = idsJobs - 1
		}
	default:
		o = c.jobAcquire(lettered(prefix, 3), 2, idsWait)
	}
	o.Holder = fmt.Sprintf("%s-job-%d", prefix, kind*idsJobs+c.rand.IntN(idsJobs))
	return o
}

// byID is a request about the holder ID and the keys of an acquire.
func (c *client) byID(kind history.Kind, acquire *history.Op) history.Op {
	return history.Op{Kind: kind, Owner: c.newNumber(), Holder: acquire.Holder}.About(acquire.Keys())
}

func acquireAsStranger(c *client, acquire history.Op) error {
	got, err := c.askUntilAnswered(acquire)
	if got.Outcome != history.Granted {
		return err
	}
	if err := c.pause(idsHold); err != nil {
		return err
	}
	_, err = c.release(got.Got[0], got.Token)
	return err
}

func acquireAsHolder(c *client, acquire history.Op) error {
	got, err := c.askUntilAnswered(acquire)
	if got.Outcome != history.Granted {
		return err
	}
	// As our clients do, it renews by the token after a long wait.
	if waited := time.Duration(got.Return - got.Call); waited.Milliseconds() > int64(got.LeaseMillis/10) {
		renewal := history.Op{Kind: history.Keep, Key: got.Got[0], Token: got.Token, LeaseMillis: got.LeaseMillis}
		if _, err := c.ask(renewal); err != nil {
			return err
		}
	}
	if c.percent(idsLeavePercent) {
		return nil
	}
	if err := c.pause(idsHold); err != nil {
		return err
	}
	return releaseByID(c, &acquire)
}

// releaseByID has two steps. Once it has the token, it repeats only the second.
func releaseByID(c *client, acquire *history.Op) error {
	found, err := c.ask(c.byID(history.FindByID, acquire))
	if found.Outcome != history.Found {
		return err
	}
	if _, err = c.release(found.Got[0], found.Token); err == errUnknown {
		_, err = c.release(found.Got[0], found.Token)
	}
	return err
}
