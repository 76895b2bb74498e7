package backend

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"ticketing/consensus"
	"ticketing/internal/api"
	"ticketing/internal/sleep"
	"ticketing/lock"
	"ticketing/node"
	"ticketing/server/internal/admin"
)

const (
	bulkRelease = "bulk forced release"

	// previewRows is how many locks a preview lists.
	previewRows = 10
	// A bulk release proposes no more while bulkUnderWay of its releases are not applied, and then
	// looks again after bulkPause. Several slices are needed to keep up with a slow disk or distant members.
	bulkUnderWay = 4 * visitLocks
	bulkPause    = time.Millisecond
)

var errBallotChanged = errors.New("there has been an election meanwhile")

// sweep finds the grants of a selection, oldest first, in many short visits to the leader's loop.
type sweep struct {
	admin.Selection
	ballot consensus.Ballot
	scan   *lock.Scan
	keys   []string // of the grant at which the scan is
	denied int
	ended  bool
}

// beginSweep fixes the highest token. The sweep must be closed on the loop.
func (b *Backend) beginSweep(ctx context.Context, selection admin.Selection) (*sweep, error) {
	s := &sweep{Selection: selection, scan: lock.NewScan(0, "")}
	refused, err := onLoop(ctx, b, func(r *Replica) error {
		if !r.Node.Serving() {
			return b.notServing(r.Node)
		}
		last := r.Node.Table().LastToken()
		s.ballot, s.UpTo = r.Node.Consensus().Ballot, min(cmp.Or(s.UpTo, last), last)
		return nil
	})
	return s, cmp.Or(err, refused)
}

// visit runs f in a slice, unless this node has stopped serving under the sweep's ballot.
func (b *Backend) visit(ctx context.Context, s *sweep, f func(*node.Node)) error {
	var refused error
	err := b.inSlice(ctx, func(n *node.Node) {
		switch {
		case !n.Serving():
			refused = b.notServing(n)
		case n.Consensus().Ballot != s.ballot:
			refused = errBallotChanged
		default:
			f(n)
		}
	})
	if err != nil {
		return err
	}
	return refused
}

// step calls found for each of the next grants that are selected and that the caller may end. h has
// the key by which it is selected. A step never ends within a key set.
func (s *sweep) step(table node.TableReader, found func(h *lock.LockInfo, keys []string)) {
	tooNew := false
	end := table.Step(s.scan, visitLocks, func(h *lock.LockInfo) bool {
		if tooNew = h.Token > s.UpTo; tooNew {
			return false
		}
		if s.keys = append(s.keys, h.Key); len(s.keys) < h.Keys {
			return true
		}
		switch i := s.Match(s.keys, h.SecretName); {
		case i < 0:
		case !s.MayEnd(s.keys):
			s.denied++
		default:
			h.Key = s.keys[i]
			found(h, s.keys)
		}
		s.keys = s.keys[:0]
		return true
	})
	s.ended = end || tooNew
}

// previewBulk counts what releaseBulk would end.
func (b *Backend) previewBulk(ctx context.Context, selection admin.Selection) (api.BulkPreview, error) {
	s, err := b.beginSweep(ctx, selection)
	if err != nil {
		return api.BulkPreview{}, err
	}
	defer b.later(s.scan.Close)
	p := api.BulkPreview{UpTo: s.UpTo, Names: map[string]int{}}
	count := func(n *node.Node) {
		s.step(n.Table(), func(h *lock.LockInfo, keys []string) {
			p.Grants++
			p.Names[h.SecretName]++
			for _, key := range keys {
				if !strings.HasPrefix(key, s.Prefix) {
					p.OtherKeys++
				}
			}
			if len(p.Oldest) < previewRows {
				shown, _ := n.FindToken(h.Key, h.Token) // h counts the holders and waiters of a set's last key
				p.Oldest = append(p.Oldest, show(&shown, n.LogTime()))
			}
		})
	}
	for !s.ended {
		if err := b.visit(ctx, s, count); err != nil {
			return api.BulkPreview{}, err
		}
	}
	p.Denied = s.denied
	return p, nil
}

// releaseBulk ends the selected grants, between two lines of the audit log.
func (b *Backend) releaseBulk(ctx context.Context, selection admin.Selection, proceed func(api.BulkProgress) error) (api.BulkProgress, error) {
	s, err := b.beginSweep(ctx, selection)
	if err != nil {
		return api.BulkProgress{}, err
	}
	defer b.later(s.scan.Close)
	attrs := []any{"prefix", s.Prefix, "name", s.SecretName, "up_to", s.UpTo, "by", s.By}
	if s.Caller != nil {
		attrs = append(attrs, "by_name", s.Caller.Name)
	}
	if err := b.cfg.Log.Audit(bulkRelease, attrs...); err != nil {
		return api.BulkProgress{}, err
	}
	progress, err := b.releaseSlices(ctx, s, proceed)
	attrs = append(attrs, "released", progress.Released, "denied", progress.Denied)
	if err != nil {
		b.cfg.Log.Unfinished(bulkRelease, err, attrs...)
	} else {
		b.cfg.Log.Amend(bulkRelease+" is done", attrs...)
	}
	return progress, err
}

// releaseSlices counts a grant as released once it has left the table, since a forced release has no answer.
func (b *Backend) releaseSlices(ctx context.Context, s *sweep, proceed func(api.BulkProgress) error) (progress api.BulkProgress, err error) {
	var underWay []hold
	released, waiting := 0, false
	slice := func(n *node.Node) {
		gone := countGone(n, underWay[:min(len(underWay), visitLocks)])
		underWay, released = underWay[gone:], released+gone
		full := s.ended || len(underWay) >= bulkUnderWay
		if waiting = full && gone == 0; full {
			return
		}
		s.step(n.Table(), func(h *lock.LockInfo, _ []string) {
			n.ForceReleaseInTurn(h.Key, h.Token)
			underWay = append(underWay, hold{h.Key, h.Token})
		})
	}
	for !s.ended || len(underWay) > 0 {
		if waiting && !sleep.For(ctx, bulkPause) {
			return progress, ctx.Err()
		}
		if err := proceed(progress); err != nil {
			return progress, err
		}
		if err := b.visit(ctx, s, slice); err != nil {
			return progress, err
		}
		progress.Released, progress.Denied = released, s.denied
	}
	return progress, nil
}

// countGone returns how many of the first holds have ended.
func countGone(n *node.Node, holds []hold) int {
	for i, h := range holds {
		if _, held := n.FindToken(h.key, h.token); held {
			return i
		}
	}
	return len(holds)
}
