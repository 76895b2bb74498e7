// Package frames has the requests of a history as clients send them, on either wire.
package frames

import (
	"fmt"

	"ticketing/proto"
	"ticketing/proto/wire3"
	"ticketing/test/history"
)

// AppendWire2 appends to b a request for one key. It panics if o is none.
func AppendWire2(b []byte, o *history.Op) []byte {
	switch o.Kind {
	case history.Acquire:
		return proto.AppendAcquire(b, o.Wait, o.Lease, o.Owner, []byte(o.Key))
	case history.Release:
		return proto.AppendRelease(b, o.Token, []byte(o.Key))
	case history.Keep:
		return proto.AppendKeep(b, o.Token, o.Lease, []byte(o.Key))
	}
	panic(fmt.Sprintf("BUG: %q can't be sent", o.Kind))
}

// AppendWire3 appends to b a request, named by id. It panics if o is none that wire 3
// has.
func AppendWire3(b []byte, id uint64, o *history.Op) []byte {
	var keys [][]byte
	for _, key := range o.Keys() {
		keys = append(keys, []byte(key))
	}
	switch Wire3Op(o) {
	case wire3.OpAcquire:
		return wire3.AppendAcquire(b, id, uint8(o.Wait), uint8(o.Lease), keys[0])
	case wire3.OpAcquireSet:
		return wire3.AppendAcquireSet(b, id, uint8(o.Wait), uint8(o.Lease), keys)
	case wire3.OpRelease:
		return wire3.AppendRelease(b, id, o.Token, keys[0])
	default:
		return wire3.AppendReleaseSet(b, id, o.Token, keys)
	}
}

// Wire3Op is what a request is on wire 3. It panics if it is nothing there.
func Wire3Op(o *history.Op) wire3.Op {
	switch {
	case o.Kind == history.Acquire && o.Set != nil:
		return wire3.OpAcquireSet
	case o.Kind == history.Acquire:
		return wire3.OpAcquire
	case o.Kind == history.Release && o.Set != nil:
		return wire3.OpReleaseSet
	case o.Kind == history.Release:
		return wire3.OpRelease
	}
	panic(fmt.Sprintf("BUG: %q can't be sent on wire 3", o.Kind))
}
