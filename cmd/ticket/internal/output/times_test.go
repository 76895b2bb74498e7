package output

import "testing"

func TestPeopleSeeTimesInAtMostTwoUnits(t *testing.T) {
	for seconds, want := range map[float64]string{
		0: "0.0s", 59.9: "59.9s", 60: "1m00s", 3599.9: "59m59s", 3600: "1h00m", 86399: "23h59m", 86400: "1d00h", 2591999.3: "29d23h",
	} {
		if got := RoughDuration(seconds); got != want {
			t.Errorf("%v: got %s, want %s", seconds, got, want)
		}
	}
}
