package proto

import "testing"

// FuzzParseCaller: no part of a frame passes for a whole one, what follows it does not matter,
// and the caller survives being sent on.
func FuzzParseCaller(f *testing.F) {
	f.Add(AppendCaller(nil, &Caller{Address: "[::1]:40112", SecretName: "team-a"}))
	f.Add(AppendCaller(nil, &Caller{Address: "127.0.0.1:9", CallID: [16]byte{'\n', 1}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		var whole, c Caller
		n, ok := ParseCaller(b, &whole)
		if !ok || n == 0 {
			return
		}
		for cut := range n {
			if m, ok := ParseCaller(b[:cut], &c); m != 0 || !ok {
				t.Fatalf("%q gives %d, %v", b[:cut], m, ok)
			}
		}
		if m, _ := ParseCaller(b[:n], &c); m != n || c != whole {
			t.Errorf("%q is %+v, but %+v without what follows", b, whole, c)
		}
		if n < callerLineMaxBytes { // a longer one may lack the space that AppendCaller adds
			if _, ok := ParseCaller(AppendCaller(nil, &whole), &c); !ok || c != whole {
				t.Errorf("%+v arrives as %+v", whole, c)
			}
		}
	})
}
