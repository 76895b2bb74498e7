package need

import (
	"flag"
	"fmt"
	"testing"
)

// recorder notes how a helper would have ended its test.
type recorder struct {
	testing.TB
	end string
}

func (r *recorder) Fatalf(string, ...any) { r.end = "fail" }
func (r *recorder) Skipf(string, ...any)  { r.end = "skip" }
func (r *recorder) Skip(...any)           { r.end = "skip" }

func TestWhatIsMissingIsNeverSilent(t *testing.T) {
	missing := func(t testing.TB) { Program(t, "no-such-program") }
	for i, tc := range []struct {
		variable, value string
		need            func(testing.TB)
		want            string
	}{
		{"CI", "", missing, "skip"},
		{"CI", "true", missing, "fail"},
		{"CI", "true", func(t testing.TB) { Program(t, "sh") }, ""},
		{"CI", "true", func(t testing.TB) { Capability(t, "root") }, "skip"},
		{"CI", "true", func(t testing.TB) { Capability(t, "") }, ""},
		{"NIGHTLY", "", Nightly, "skip"},
		{"NIGHTLY", "1", Nightly, ""},
		{"TEST_SEED", "x", func(t testing.TB) { Seed(t) }, "fail"},
	} {
		t.Setenv(tc.variable, tc.value)
		r := &recorder{TB: t}
		if tc.need(r); r.end != tc.want {
			t.Errorf("case %d, %s=%s: got %q, want %q", i, tc.variable, tc.value, r.end, tc.want)
		}
	}
}

func TestTheEnvironmentChoosesSeedAndSize(t *testing.T) {
	t.Setenv("TEST_SEED", "7")
	for nightly, want := range map[string]int{"": 1, "1": 100} {
		t.Setenv("NIGHTLY", nightly)
		if seed, size := Seed(t), Size(1, 100); seed != 7 || size != want {
			t.Errorf("NIGHTLY=%s: seed %d, size %d", nightly, seed, size)
		}
	}
}

func TestASlowTestIsSkippedOnlyByShortAlone(t *testing.T) {
	defer flag.Set("test.short", fmt.Sprint(testing.Short()))
	for _, tc := range []struct{ short, slowTests, want string }{{"false", "", ""}, {"true", "", "skip"}, {"true", "1", ""}} {
		if err := flag.Set("test.short", tc.short); err != nil {
			t.Fatal(err)
		}
		t.Setenv("SLOW_TESTS", tc.slowTests)
		r := &recorder{TB: t}
		if Slow(r); r.end != tc.want {
			t.Errorf("%+v: got %q", tc, r.end)
		}
	}
}
