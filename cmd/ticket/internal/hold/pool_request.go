package hold

import (
	"context"
	"sync"
	"time"

	"ticketing/cmd/ticket/internal/pool"
	"ticketing/internal/caller"
)

// purpose is why a job asks for devices.
type purpose int

const (
	toRun       purpose = iota
	toRecheck           // a device that has failed
	toCheckIdle         // a device that it has reserved, while it waits for more
)

// deviceAsk is an acquire of some of a pool's devices.
type deviceAsk struct {
	purpose purpose
	keys    []string
	take    int
	wait    time.Duration // 0 tries once
	since   time.Time     // when the job began to wait
	turn    *caller.Turn
	what    string // what the job says that it waits for
}

// deviceGrant is a lock on devices. It is renewed until it is given back.
type deviceGrant interface {
	Keys() []string
	// check returns the failures by key. After an error, only those that are stuck count.
	check(ctx context.Context, devices pool.Devices) (map[string]*checkFailure, error)
	giveBack()
}

// deviceRequest is a deviceAsk that runs in the background. A nil request never ends.
type deviceRequest struct {
	deviceAsk
	cancel func()
	ended  context.Context // the rest may be read once it is done
	grant  deviceGrant
	err    error
	took   time.Duration
}

// sendRequest returns once the request is on its way, so that the server sees the job's next one after it.
func sendRequest(ctx context.Context, ask deviceAsk, acquire func(context.Context, deviceAsk) (deviceGrant, error)) *deviceRequest {
	sent := make(chan struct{})
	ask.turn.Sent = sync.OnceFunc(func() { close(sent) })
	ctx, cancel := context.WithCancel(ctx)
	ended, end := context.WithCancel(context.Background())
	r := &deviceRequest{deviceAsk: ask, cancel: cancel, ended: ended}
	go func() {
		began := time.Now()
		r.grant, r.err = acquire(ctx, ask)
		r.took = time.Since(began)
		cancel()
		end()
	}()
	select {
	case <-sent:
	case <-ended.Done():
	}
	return r
}

// awaitAny returns when one of the requests has ended, the pause is over, or ctx is done.
func awaitAny(ctx context.Context, pause time.Duration, requests []*deviceRequest) {
	ctx, cancel := context.WithTimeout(ctx, pause)
	defer cancel()
	for _, r := range requests {
		if r != nil {
			defer context.AfterFunc(r.ended, cancel)()
		}
	}
	<-ctx.Done()
}

func (r *deviceRequest) hasEnded() bool { return r != nil && r.ended.Err() != nil }

// candidate returns the grant of a request that has ended, or nil.
func (r *deviceRequest) candidate() *candidate {
	if r.err != nil {
		return nil
	}
	return &candidate{deviceGrant: r.grant, purpose: r.purpose, contended: r.took > noticeableWait}
}

// withdraw also gives back a grant that has come meanwhile.
func (r *deviceRequest) withdraw() {
	if r == nil {
		return
	}
	r.cancel()
	if <-r.ended.Done(); r.err == nil {
		r.grant.giveBack()
	}
}

// withdrawAll withdraws all at once, because giving back a grant waits for seconds if no server answers.
func withdrawAll(requests []*deviceRequest) {
	var withdrawals sync.WaitGroup
	for _, r := range requests {
		withdrawals.Go(r.withdraw)
	}
	withdrawals.Wait()
}
