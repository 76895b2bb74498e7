package caller

import (
	"sync/atomic"
	"time"
)

// Pause shows whether a waiting period has refused an AcquireAs that has yet to ask again. No server has a request of
// such a call, so it is in no queue, and leaves no lock behind if it ends. A Pause is safe for concurrent use, and may be nil.
type Pause struct{ period atomic.Pointer[WaitingPeriod] }

// WaitingPeriod is what the refusal has said.
type WaitingPeriod struct {
	Reason string // as in client.WaitingPeriodError
	End    time.Time
}

// Begin is called after the refusal.
func (p *Pause) Begin(period WaitingPeriod) {
	if p != nil {
		p.period.Store(new(period))
	}
}

// End is called before the next request is sent.
func (p *Pause) End() {
	if p != nil {
		p.period.Store(nil)
	}
}

// Period returns nil unless the call is between Begin and End.
func (p *Pause) Period() *WaitingPeriod {
	if p == nil {
		return nil
	}
	return p.period.Load()
}
