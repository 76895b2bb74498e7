package lockmodel

import "testing"

func TestPools(t *testing.T) {
	const start = "0s start REGIME rules=5"
	claimBoth(t, "a pool gets the lowest free keys, and is then an ordinary set", start+`
		0s A c1 o1 w0 l9 b; S c2 o2 w0 l50 n1 y0 k2 h0 a+b+c+d = A c1 o1 t1 b; A c2 o2 t2 a(4) [a+c 50ms]
		0s R c2 t2 c; R c2 t2 a = M c2 t2 c; R c2 t2 a`)
	claimBoth(t, "a waiter reserves free keys until they are enough, and then gives up the others", start+`
		0s Q c1 o1 w0 l9000 n1 y0 a+b; S c2 o2 w99 l50 n1 y0 k2 h0 a+b+c = A c1 o1 t1 a(2)
		0s S c3 o3 w0 l50 n1 y0 k1 h0 c; S c3 o4 w99 l50 n1 y0 k1 h0 c   = T c3 o3 c (reserved at c)
		0s R c1 t1 a = R c1 t1 a; A c2 o2 t2 a(3) [a+b 50ms]; A c3 o4 t3 c [c 50ms]`)
	claimBoth(t, "the key cap counts the keys that are taken", start+` keys=1
		0s S c1 o1 w0 l50 n1 y0 k1 h0 a+b+c = A c1 o1 t1 a(3) [a 50ms]`)
	claimBoth(t, "the cap on waiters counts the keys that are named", start+` waiters=2
		0s Q c1 o1 w0 l50 n1 y0 a+b+c; S c2 o2 w9 l50 n1 y0 k1 h0 a+b+c = A c1 o1 t1 a(3); B c2 o2 a(3)`)
	claimBoth(t, "a retry keeps its keys, and a withdrawal need not know them", start+`
		0s A c1 o1 w0 l9 a; S c2 o2 w0 l50 n1 y0 k1 h0 a+b = A c1 o1 t1 a; A c2 o2 t2 b(2) [b 50ms]
		0s R c1 t1 a; S c2 o2 w0 l50 n1 y1 k1 h0 a+b       = R c1 t1 a; A c2 o2 t3 b(2) [b 50ms]
		0s W c2 o2 a = W c2 o2 a
		show`)
	claim(t, "a pool ends only the expired holders of the keys that it takes", `
		0s start lazy rules=5
		0s A c1 o1 w0 l1 a; A c1 o1 w0 l1 b   = A c1 o1 t1 a; A c1 o1 t2 b
		1s S c2 o2 w0 l50 n1 y0 k1 h0 a+b     = A c2 o2 t3 a(2) [a 50ms]
		show b t2 o1 0s..1s; a t3 o2 1s..1.05s`)
}

func TestHolderIDs(t *testing.T) {
	const held = `
		0s start REGIME rules=5 tie
		0s S c1 o1 w0 l9000 n1 y0 k1 h1 k = A c1 o1 t1 k [k 9s]`
	claimBoth(t, "a holder enters again past the queue, with a new token and the later deadline", held+`
		1s A c3 o3 w9 l1 k; S c2 o2 w0 l50 n1 y0 k1 h1 k = A c2 o2 t2 k [k 8s] pinned
		1s R c1 t1 k = N c1 t1 k`)
	claimBoth(t, "it keeps its place", `
		0s start REGIME rules=5
		0s Q c1 o1 w0 l50 n2 y0 k; S c2 o2 w0 l50 n2 y0 k1 h1 k = A c1 o1 t1 k p0; A c2 o2 t2 k p1 [k 50ms]
		0s R c1 t1 k; S c2 o3 w0 l50 n2 y0 k1 h1 k              = R c1 t1 k; A c2 o3 t3 k p1 [k 50ms] pinned`)
	claimBoth(t, "a pinned grant outlasts a retry, a withdrawal, a lost answer and a disconnect", held+`
		1s U c2 o2 l50 h1 j+k           = K c2 t1 k(2) [k 8s] pinned
		1s S c1 o1 w0 l50 n1 y1 k1 h1 k = A c1 o1 t2 k [k 8s] pinned
		1s W c1 o1 k; F c0 t2 k; G c1   = W c1 o1 k; N c0 t2 k
		show k t2 o1 1s..9s`)
	claimBoth(t, "an O does not pin", held+`
		1s O c2 o2 h1 k; W c1 o1 k = G c2 o2 t1 k [k 8s]; W c1 o1 k
		show`)
	claimBoth(t, "another limit or take is a conflict", held+`
		1s S c2 o2 w9 l50 n2 y0 k1 h1 k; S c2 o3 w9 l50 n1 y0 k2 h1 j+k = T c2 o2 k (conflict at k); T c2 o3 j(2) (conflict at k)`)
	claimBoth(t, "so are two grants", held+`
		1s S c2 o2 w0 l50 n1 y0 k1 h1 j = A c2 o2 t2 j [j 50ms]
		1s U c3 o3 l9000 h1 i+j+k; O c3 o4 h1 j+k = T c3 o3 i(3) (conflict at j); T c3 o4 j(2) (conflict at j)`)
	claimBoth(t, "an expired grant has no ID", held+`
		9s U c2 o2 l50 h1 k = T c2 o2 k (nothing held at k)`)
	claimBoth(t, "nor has a done one", held+`
		1s L c1 t1 l5000 k; S c2 o2 w0 l50 n1 y0 k1 h1 k = R c1 t1 k; T c2 o2 k (done at k)`)

	const waits = held + `
		0s S c2 o2 w9000 l50 n1 y0 k1 h2 k; A c3 o3 w9 l1 k =`
	claimBoth(t, "a second call takes over a position, but a single try does not", waits+`
		1s S c4 o4 w0 l50 n1 y0 k1 h2 k    = T c4 o4 k (held at k)
		1s S c4 o5 w9000 l50 n1 y0 k1 h2 k = T c2 o2 k (superseded at k)
		1s R c1 t1 k = R c1 t1 k; A c4 o5 t2 k [k 50ms]`)
	claimBoth(t, "an O ends the wait, and a U does not", waits+`
		1s U c4 o4 l50 h2 k = T c4 o4 k (nothing held at k)
		1s O c4 o5 h2 k     = T c2 o2 k (superseded at k); T c4 o5 k (nothing held at k)
		1s R c1 t1 k        = R c1 t1 k; A c3 o3 t2 k`)
	claimBoth(t, "a detached waiter is found too", waits+`
		1s start REGIME rules=5
		1s R c1 t1 k; S c4 o4 w0 l50 n1 y0 k1 h2 k = R c1 t1 k; T c4 o4 k (reserved at k)`)
}
