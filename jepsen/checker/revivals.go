package checker

import "ticketing/test/model/history"

// forgetRevivals voids the answers that a loss on disk explains by bringing back a lock that had ended. No server can know
// of that end, so it shows the lock, and renews and releases it, until its lease is over. Grants are not excused.
func forgetRevivals(ops []history.Op, losses []history.Interval) {
	for _, loss := range losses {
		var lastToken uint64
		for i := range ops {
			if o := &ops[i]; o.Outcome == history.Granted && o.Return <= loss.From {
				lastToken = max(lastToken, o.Token)
			}
		}
		for i := range ops {
			if o := &ops[i]; o.Return > loss.From && o.Call <= loss.Until && o.Token <= lastToken {
				forgetRevival(o)
			}
		}
	}
}

func forgetRevival(o *history.Op) {
	switch o.Outcome {
	case history.Kept, history.Released: // the lock may also be one that had not ended
		o.Outcome = history.Unknown
	case history.Found, history.Inspected:
		o.Outcome = history.Moved
	default:
		return
	}
	if o.ByID() { // the token is part of the answer
		o.Token, o.Got, o.Place = 0, nil, nil
	}
}
