package timetext

import (
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"0": 0, "90": 90 * time.Second, "+.5": 500 * time.Millisecond, "1h30m": 90 * time.Minute,
		"1e2": 100 * time.Second, "1.5E+3": 1500 * time.Second, "1e-05": 10 * time.Microsecond, "1e-999": 0,
		"49d": 49 * day, "1.5d": 36 * time.Hour, "1d12h30m": day + 750*time.Minute, "106751d": 106751 * day,
	} {
		if got, ok := Parse(text); got != want || !ok {
			t.Errorf("%q: got %v, %t", text, got, ok)
		}
	}
	for _, text := range []string{
		"", ".", "soon", "-1", "-1s", "-1e2", "NaN", "Inf", "0x10", "1,5", "1..5", "1m30", "1e", "1e2s", "1e10", "1e999", "1..5e2",
		"d", ".d", "-1d", "1d-1h", "1d12", "1d1d", "1h1d", "106752d", "106751d24h", "213504d",
	} {
		if got, ok := Parse(text); ok {
			t.Errorf("%q: got %v", text, got)
		}
	}
}
