package pool

import (
	"strings"
	"testing"

	"ticketing/test/kit/require"
)

func TestAVariableThatIsSetOnlyNarrowsThePool(t *testing.T) {
	devices, err := parse([]byte("a N=1 KIND=x\nb N=10 KIND=x\nc N='2,3' KIND=y"))
	require.NoError(t, err)
	for settings, want := range map[string]string{
		"OTHER=1":        "a b c",
		"N=10":           "b",
		"N=10,1":         "a b",
		"N=1,2,3":        "a c",
		"KIND=x":         "a b",
		"KIND=x N=1,2,3": "a",
		"KIND=y N=1":     "",
		"N=":             "refused",
		"N=0":            "refused",
		"N=1,4":          "refused",
		"N=2":            "refused",
	} {
		env := func(name string) (string, bool) {
			_, rest, isSet := strings.Cut(settings, name+"=")
			value, _, _ := strings.Cut(rest, " ")
			return value, isSet
		}
		got := strings.Join(devices.Narrow(env).Keys(), " ")
		if devices.CheckEnvironment(env) != nil {
			got = "refused"
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", settings, got, want)
		}
	}
}
