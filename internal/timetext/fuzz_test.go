package timetext

import (
	"math/big"
	"regexp"
	"strconv"
	"testing"
	"time"
)

// FuzzParse compares with package time, and with exact arithmetic for seconds and days.
func FuzzParse(f *testing.F) {
	for _, text := range []string{"90", "1.5", "1e2", "1E-5", "500ms", "1h30m", "1d12h", "0.5d", "49d", "106751d23h", "-1", "9223372037"} {
		f.Add(text)
	}
	secondsOrDays := regexp.MustCompile(`^([0-9.]{1,30}(?:[eE][+-]?[0-9]{1,2})?)$|^([0-9.]{1,30})d$`)
	f.Fuzz(func(t *testing.T, text string) {
		d, ok := Parse(text)
		if again, _ := Parse(d.String()); ok && (d < 0 || again != d) {
			t.Errorf("%q is %v, which is read as %v", text, d, again)
		}
		if want, err := time.ParseDuration(text); err == nil && (ok != (want >= 0) || ok && d != want) {
			t.Errorf("%q is %v, %v; package time says %v", text, d, ok, want)
		}
		parts := secondsOrDays.FindStringSubmatch(text)
		if parts == nil {
			return
		}
		number, unit := parts[1], time.Second
		if number == "" {
			number, unit = parts[2], 24*time.Hour
		}
		if _, err := strconv.ParseFloat(number, 64); err != nil {
			if ok {
				t.Errorf("%q is no number, but is read as %v", text, d)
			}
			return
		}
		exact, _ := new(big.Rat).SetString(number)
		want, _ := exact.Mul(exact, big.NewRat(int64(unit), 1)).Float64()
		if off := float64(d) - want; ok && max(off, -off) > 50+want/1e15 || !ok && want < 9e18 {
			t.Errorf("%q is %d ns, %v; want %.0f", text, d, ok, want)
		}
	})
}
