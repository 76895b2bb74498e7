package proto

import "testing"

func TestCallerFrame(t *testing.T) {
	for _, want := range []Caller{
		{Address: "[::1]:4000"}, {Address: "192.0.2.1:4000", SecretName: "team a"}, {Address: "[::1]:4000", CallID: [16]byte{'\n', 15: '\n'}},
	} {
		frame := AppendCaller(nil, &want)
		got := Caller{CallID: [16]byte{1}}
		for i := 1; i < len(frame); i++ {
			if n, ok := ParseCaller(frame[:i], &got); n != 0 || !ok {
				t.Errorf("incomplete %q: %d, %v", frame[:i], n, ok)
			}
		}
		if n, ok := ParseCaller(append(frame, 'Q'), &got); n != len(frame) || !ok || got != want {
			t.Errorf("%q: %d, %v, %+v", frame, n, ok, got)
		}
		if _, reason := ParseDetailedRequest(frame, new(Request)); reason != BadFrame {
			t.Errorf("an ordinary client can choose its name: %q", reason)
		}
	}
}
