package lockmodel

import (
	"testing"

	"ticketing/lock"
	"ticketing/test/kit/need"
)

func TestTableAgreesWithModelOnStamps(t *testing.T) {
	need.Slow(t)
	c := contest{perEntry: lock.TimeoutsPerEntry, challenger: newTable, jobs: true, stamps: true}
	mustAgreeOnCases(t, c, stampCases, stampCasesWithSmallBounds)
}

func TestStamps(t *testing.T) {
	const waits = `
		0s start REGIME rules=6
		0s A c1 o1 w0 l99 a = A c1 o1 t1 a
		2s S c2 o2 w9000 l50 n1 y0 k1 h0 a =`
	claimBoth(t, "an earlier stamp goes first", waits+`
		3s S c3 o3 w9000 l50 n1 y0 k1 h0 a @1s; R c1 t1 a = R c1 t1 a; A c3 o3 t2 a [a 50ms]`)
	claimBoth(t, "an equal stamp does not", waits+`
		3s S c3 o3 w9000 l50 n1 y0 k1 h0 a @2s; R c1 t1 a = R c1 t1 a; A c2 o2 t2 a [a 50ms]`)
	claimBoth(t, "a stamp in the future counts as now", `
		0s start REGIME rules=6
		0s A c1 o1 w0 l99 a; S c2 o2 w9000 l50 n1 y0 k1 h0 a @1h = A c1 o1 t1 a
		1s A c3 o3 w9 l1 a; R c1 t1 a = R c1 t1 a; A c2 o2 t2 a [a 50ms]`)
	claimBoth(t, "a retry keeps its position, whatever its stamp", waits+`
		3s S c3 o3 w9000 l50 n1 y0 k1 h0 a; S c3 o3 w9000 l50 n1 y1 k1 h0 a @1s = T c3 o3 a
		3s R c1 t1 a = R c1 t1 a; A c2 o2 t2 a [a 50ms]`)
	claimBoth(t, "a stamped try takes a key that a later waiter has reserved", waits+`
		3s Q c3 o3 w9000 l50 n1 y0 a+b; S c4 o4 w0 l50 n1 y0 k1 h0 b @3s = T c4 o4 b (reserved at b)
		3s S c4 o5 w0 l50 n1 y0 k1 h0 b @1s = A c4 o5 t2 b [b 50ms]`)
}

func TestKeepers(t *testing.T) {
	const detached = `
		0s start REGIME rules=6
		0s A c1 o1 w0 l99 a; S c2 o2 w99000 l50 n1 y0 k2 h0 a+b = A c1 o1 t1 a
		1s start REGIME rules=6
		1s A c3 o3 w99 l1 b; S c4 o4 w0 l50 n1 y0 k1 h0 b = T c4 o4 b (reserved at b)`
	claimBoth(t, "a waiter for several keys finds them still reserved", detached+`
		2s R c1 t1 a; S c2 o2 w9000 l50 n1 y1 k2 h0 a+b = R c1 t1 a; A c2 o2 t2 a(2) [a+b 50ms]`)
	claimBoth(t, "they are handed on when it is withdrawn", detached+`
		2s W c2 o2 a = W c2 o2 a; A c3 o3 t2 b`)
	claimBoth(t, "or when the grace period ends", detached+`
		10.9s =
		11s   = A c3 o3 t2 b`)
	claimBoth(t, "a detached waiter for one key keeps nothing", `
		0s start REGIME rules=6
		0s A c1 o1 w0 l99 a; S c2 o2 w99000 l50 n1 y0 k1 h0 a = A c1 o1 t1 a
		1s start REGIME rules=6
		1s R c1 t1 a; A c3 o3 w0 l1 a = R c1 t1 a; A c3 o3 t2 a`)
}

func TestEndedWaiters(t *testing.T) {
	const (
		detached = `
		0s start REGIME rules=6
		0s A c1 o1 w0 l99 k; S c2 o2 w99000 l50 n1 y0 k1 h1 k = A c1 o1 t1 k
		1s start REGIME rules=6`
		released = detached + `
		1s O c3 o3 h1 k; R c1 t1 k = T c3 o3 k (nothing held at k); R c1 t1 k`
		retry = " S c2 o2 w9000 l50 n1 y1 k1 h1 k = "
	)
	claimBoth(t, "a superseded waiter does not take its position back", detached+`
		1s S c3 o3 w99000 l50 n1 y0 k1 h1 k =
		2s`+retry+`T c2 o2 k (superseded at k)`)
	claimBoth(t, "one that was released by its ID is refused for 10 s", released+`
		10.9s`+retry+`T c2 o2 k (superseded at k)
		11s`+retry+`A c2 o2 t2 k [k 50ms]`)
	claimBoth(t, "and through the next grace period", released+`
		9s start REGIME rules=6
		18s`+retry+`T c2 o2 k (superseded at k)`)
}
