package lock

import (
	"bytes"
	"cmp"

	"ticketing/lock/internal/container"
)

// CallID names one HTTP call, so that a caller who lost the answer can find the grant and
// release it. It decides nothing, and no listing shows it. The zero value is none.
type CallID [callerIDLen]byte

// callHold is one hold of a grant that has a call ID. Nothing keeps a caller from using an ID
// many times, so the holds are sorted, and a search passes none at other keys.
type callHold struct {
	call  CallID
	key   keyID
	token uint64
}

func (a callHold) compare(b callHold) int {
	return cmp.Or(bytes.Compare(a.call[:], b.call[:]), cmp.Compare(a.key, b.key), cmp.Compare(a.token, b.token))
}

type callIndex = container.Tree[callHold, grantID]

func newCallIndex() *callIndex { return container.NewTree[callHold, grantID](callHold.compare) }

// AppendCallTokens appends to tokens those with which the acquires of call hold key, lowest first
// and no more than most. It looks at no other hold. A done grant has no call ID any more.
func (t *Table) AppendCallTokens(tokens []uint64, key []byte, call CallID, most int) []uint64 {
	first := callHold{call: call, key: t.keys.find(key)}
	t.grants.byCall.From(first, func(h callHold, _ grantID) bool {
		if h.call != call || h.key != first.key || most <= 0 {
			return false
		}
		tokens, most = append(tokens, h.token), most-1
		return true
	})
	return tokens
}

func (t *Table) indexCall(id grantID, call CallID, keys []keyID) {
	for _, key := range keys {
		t.grants.byCall.ReplaceOrInsert(callHold{call, key, t.grants.At(id).token()}, id)
	}
}

func (t *Table) unindexCall(id grantID, call CallID, keys []keyID) {
	for _, key := range keys {
		t.grants.byCall.Delete(callHold{call, key, t.grants.At(id).token()})
	}
}
