package blind

import (
	"fmt"
	"strings"
	"testing"
)

func TestOnlyEqualSecretsCompareEqual(t *testing.T) {
	a, b := NewKey(), NewKey()
	same := func(purposeA, secretA, purposeB, secretB string) bool {
		ab, errA := b.Again(a.Secret(purposeA, []byte(secretA)))
		ba, errB := a.Again(b.Secret(purposeB, []byte(secretB)))
		if errA != nil || errB != nil {
			t.Fatal(errA, errB)
		}
		return ab == ba
	}
	for i := range 20 { // about half of them need more than one hash
		s := fmt.Sprint(i)
		if !same("p", s, "p", s) || same("p", s, "p", s+" ") || same("p", s, "q", s) || same("p", "q"+s, "pq", s) {
			t.Errorf("%q is compared wrongly", s)
		}
		// Otherwise anybody could compute the value of a guess.
		if a.Secret("p", []byte(s)) == b.Secret("p", []byte(s)) {
			t.Errorf("the value of %q does not depend on the key", s)
		}
	}
}

func TestAgainTakesOnlyPoints(t *testing.T) {
	k := NewKey()
	good := k.Secret("p", nil)
	for _, value := range []string{"", "xyz", good[2:], good + "00", strings.Repeat("f", 64), strings.Repeat("0", 63) + "1"} {
		if got, err := k.Again(value); err == nil {
			t.Errorf("%q gives %q", value, got)
		}
	}
}

// How many hashes it takes to find a point depends on the secret alone. Whoever could time that
// again and again would learn a few bits with which to sift a dictionary.
func TestARepeatedCallDoesTheSameWorkForEverySecret(t *testing.T) {
	k, work := NewKey(), map[float64]bool{}
	for i := range byte(20) {
		work[testing.AllocsPerRun(3, func() { k.Secret("p", []byte{i}) })] = true
	}
	if len(work) != 1 {
		t.Errorf("the numbers of allocations are %v", work)
	}
}
