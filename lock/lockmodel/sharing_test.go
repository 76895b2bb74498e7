package lockmodel

import "testing"

func TestRoom(t *testing.T) {
	claimBoth(t, "a semaphore hands out the lowest free place", `
		0s start REGIME rules=3
		0s Q c1 o1 w0 l50 n2 y0 k; Q c2 o2 w0 l50 n3 y0 k = A c1 o1 t1 k p0; A c2 o2 t2 k p1
		0s Q c3 o3 w9 l50 n3 y0 k =
		0s R c1 t1 k              = R c1 t1 k; A c3 o3 t3 k p0`)
	claimBoth(t, "readers do not pass a writer, and follow when it withdraws", `
		0s start REGIME rules=3
		0s Q c1 o1 w0 l50 n0 y0 k; Q c2 o2 w9 l50 n1 y0 k; Q c3 o3 w9 l50 n0 y0 k = A c1 o1 t1 k
		0s W c4 o2 k = T c2 o2 k; W c4 o2 k; A c3 o3 t2 k`)
	claimBoth(t, "the next entry continues a long hand-off before its commands", `
		0s start REGIME rules=3
		0s A c1 o1 w0 l1 k = A c1 o1 t1 k
		0s Q c2 o2 w9 l50 n0 y0 k; Q c2 o3 w9 l50 n0 y0 k; Q c2 o4 w9 l50 n0 y0 k; Q c2 o5 w9 l50 n0 y0 k =
		0s R c1 t1 k; Q c3 o6 w0 l50 n0 y0 k = R c1 t1 k; A c2 o2 t2 k; A c2 o3 t3 k; A c2 o4 t4 k; T c3 o6 k
		0s Q c3 o7 w0 l50 n0 y0 k            = A c2 o5 t5 k; A c3 o7 t6 k`)
	claim(t, "some expired holders are ended only if that gives room", `
		0s start lazy rules=3
		0s Q c1 o1 w0 l50 n2 y0 k; Q c2 o2 w0 l9000 n2 y0 k = A c1 o1 t1 k p0; A c2 o2 t2 k p1
		1s A c3 o3 w0 l1 k        = T c3 o3 k
		show k t1 o1 0s..50ms; k t2 o2 0s..9s
		1s Q c3 o4 w0 l50 n2 y0 k = A c3 o4 t3 k p0`)
	claimBoth(t, "a set is renewed and released by its first key", `
		0s start REGIME rules=3
		0s Q c1 o1 w0 l50 n2 y0 a+b       = A c1 o1 t1 a(2)
		0s P c1 t1 l90 b; P c1 t1 l70 a   = M c1 t1 b; K c1 t1 a
		show a t1 o1 0s..70ms; b t1 o1 0s..70ms
		0s R c1 t1 b; R c1 t1 a           = M c1 t1 b; R c1 t1 a
		show`)
}

func TestRepeats(t *testing.T) {
	claimBoth(t, "a higher try replaces a grant past the queue, and a late packet changes nothing", `
		0s start REGIME rules=3 keys=1
		0s Q c1 o1 w9 l50 n1 y0 k; A c2 o2 w9 l1 k        = A c1 o1 t1 k
		0s Q c3 o1 w9 l50 n1 y2 k                         = A c3 o1 t2 k
		0s Q c4 o1 w9 l50 n1 y1 k; Q c4 o1 w9 l50 n1 y2 k = T c4 o1 k; T c4 o1 k
		show k t2 o1 0s..50ms <c2 until 9s`)
	claimBoth(t, "a higher try keeps the position of a waiter", `
		0s start REGIME rules=3 waiters=2
		0s A c1 o1 w0 l9 k; Q c2 o2 w9 l50 n1 y0 k; A c3 o3 w9 l1 k = A c1 o1 t1 k
		0s Q c4 o2 w7 l50 n1 y1 k = T c2 o2 k
		show k t1 o1 0s..9s <c4 until 7ms <c3 until 9s`)
}

func TestDetachedWaiters(t *testing.T) {
	const detached = `
		0s start REGIME rules=3
		0s A c1 o1 w0 l59 k; A c2 o2 w50 l1 k = A c1 o1 t1 k
		1s start REGIME rules=3
		1s A c3 o3 w50 l1 k =`
	claimBoth(t, "they hold nobody up", detached+`
		2s R c1 t1 k = R c1 t1 k; A c3 o3 t2 k`)
	claimBoth(t, "they get their positions back", detached+`
		10.999999999s A c4 o2 w5 l1 k; R c1 t1 k = R c1 t1 k; A c4 o2 t2 k`)
	claimBoth(t, "but not after ten seconds", detached+`
		11s A c4 o2 w5 l1 k; R c1 t1 k = R c1 t1 k; A c3 o3 t2 k`)
	claimBoth(t, "nor with wire 3", detached+`
		2s a c4 o2 w5 l1 k; R c1 t1 k = R c1 t1 k; A c3 o3 t2 k`)
	claimBoth(t, "a disconnect during a drain keeps the position", detached+`
		20s A c4 o4 w9 l1 k; D; G c3; A c5 o3 w9 l1 k; R c1 t1 k = R c1 t1 k; A c5 o3 t2 k`)
}
