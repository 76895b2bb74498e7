package node

import (
	"ticketing/consensus"
	"ticketing/lock"
)

// expiryThrottle says when Expires may be proposed, and how many. Those that go into one entry
// are a slice.
//
// Only one slice is under way at a time, since the next would name the same grants. Many
// entries of commands may be, so each slice has room for as many Expires as the commands
// since the last one can have made grants. Where those would not fit into an entry, the
// commands wait. Expiry therefore keeps up with any rate of grants.
//
// Beyond that share, a backlog is freed in slices that double in size, and in at most half
// of the time, so that what clients ask gets through.
//
// Under overload, Expires must not crowd out the renewals, which would cause more of them. So a slice
// then has at most as many bytes as the other commands (turns.go) that were proposed since the last
// slice, plus a quarter of an entry. Renewals never wait for a slice.
//
// A new term must not wait for a slice of an earlier one. That may never be applied, and no key would expire again.
type expiryThrottle struct {
	entry int // the bytes of a full entry

	slot  consensus.Slot          // of the last entry that carried Expires; 0: it is applied
	began consensus.MonotonicTime // when that was proposed
	next  consensus.MonotonicTime // after a full slice, when the pause before the next one ends

	fullSlices   int // how many in a row had no room for all that was due
	commandBytes int // proposed since the last slice was collected, without those from the renewals' share
}

// sliceSize is how many Expires the next slice may have.
func (p *expiryThrottle) sliceSize() int {
	return expiresPerEntry<<min(p.fullSlices, expiresDoublings) + p.commandBytes/lock.AcquireMinBytes
}

// sliceBytes is how many bytes the next slice may have.
func (p *expiryThrottle) sliceBytes(overloaded bool) int {
	most := lock.ExpiresBytes * p.entry / entryBytes
	if overloaded {
		return min(most, p.entry/4+p.commandBytes)
	}
	return most
}

// collected notes a new slice, which may be empty. It is full if it may have left some that are due.
func (p *expiryThrottle) collected(full bool) {
	p.commandBytes = 0
	if full {
		p.fullSlices++
	} else {
		p.fullSlices = 0
	}
}

// proposed notes an entry.
func (p *expiryThrottle) proposed(slot consensus.Slot, now consensus.MonotonicTime, commandBytes, expires int) {
	p.commandBytes += commandBytes
	if expires > 0 {
		p.slot, p.began = slot, now
	}
}

// applied notes up to which slot entries are applied. After a full slice, the next one waits as
// long as that took, up to expireRestMax, which leaves the time in between to clients.
func (p *expiryThrottle) applied(upTo consensus.Slot, now consensus.MonotonicTime) {
	if p.slot == 0 || p.slot > upTo {
		return
	}
	p.slot = 0
	if p.fullSlices > 0 {
		p.next = now + min(now-p.began, expireRestMax)
	}
}

// underWay reports whether the last Expires proposed are not applied yet.
func (p *expiryThrottle) underWay() bool { return p.slot != 0 }

// outpaced reports whether there is a backlog, and further commands might make more grants
// than the next slice can end.
func (p *expiryThrottle) outpaced() bool { return p.fullSlices > 0 && p.commandBytes >= p.entry }

// may reports whether Expires may be proposed now.
func (p *expiryThrottle) may(now consensus.MonotonicTime) bool {
	return !p.underWay() && (now >= p.next || p.outpaced())
}

// holdsCommands reports whether commands other than queued renewals must wait for the slice that is under way.
func (p *expiryThrottle) holdsCommands() bool { return p.underWay() && p.outpaced() }
