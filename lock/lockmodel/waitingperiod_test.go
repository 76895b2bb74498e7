package lockmodel

import "testing"

func TestTheWaitingPeriod(t *testing.T) {
	const start = "0s start REGIME rules=4 after=20"
	claimBoth(t, "tries time out, and old tokens hold nothing", start+`
		1s A c1 o1 w0 l9 k; P c2 t7 l9000 k; R c2 t7 k = T c1 o1 k; N c2 t7 k; N c2 t7 k
		19.999999999s A c1 o1 w0 l9 k = T c1 o1 k
		20s A c1 o1 w0 l9 k = A c1 o1 t1 k`)
	claimBoth(t, "waiters are granted at its end, in their order", start+`
		1s A c1 o1 w5 l9 k; A c2 o2 w60 l9 k; A c3 o3 w60 l9 k =
		6s = T c1 o1 k
		20s A c4 o4 w0 l9 k = A c2 o2 t1 k; T c4 o4 k`)
	claimBoth(t, "an entry goes on at two keys, and nobody passes the waiters of the others", start+`
		1s A c1 o1 w60 l9 c; A c1 o2 w60 l9 b; A c1 o3 w60 l9 a =
		20s A c2 o4 w0 l9 c = A c1 o3 t1 a; A c1 o2 t2 b; T c2 o4 c
		20s = A c1 o1 t3 c`)
	claimBoth(t, "a new leader neither ends it nor begins it again", start+`
		5s start REGIME rules=4
		15s start REGIME rules=4 after=20
		16s A c1 o1 w60 l9 k =
		20s = A c1 o1 t1 k
		21s start REGIME rules=4 after=20
		21s A c1 o2 w0 l9 j = A c1 o2 t2 j`)
}

func TestASoleVoterRaisesTheTokenCounter(t *testing.T) {
	const granted = `
		0s A c1 o1 w0 l9 k = A c1 o1 t1 k
		1s start strict raise seed=50`
	claim(t, "under rules 4", "0s start strict rules=4"+granted+`
		1s A c1 o2 w0 l9 j = A c1 o2 t51 j`)
	claim(t, "not before", "0s start strict rules=3"+granted+`
		1s A c1 o2 w0 l9 j = A c1 o2 t2 j`)
}
