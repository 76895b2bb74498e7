// Package need gives tests what depends on where they run: installed programs, the
// full sizes of NIGHTLY=1, a random seed that can be repeated, and ways to save time.
package need

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"testing"
)

// Program returns the path of an installed program. If it is missing the test is
// skipped, except with CI=true, where it fails.
func Program(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil && os.Getenv("CI") == "true" {
		t.Fatalf("CI must install %s: %v", name, err)
	} else if err != nil {
		t.Skipf("install %s to run this test", name)
	}
	return path
}

// Capability skips the test unless missing, which names a privilege or kernel feature
// that this process lacks, is empty. Unlike a program, CI can't install those.
func Capability(t testing.TB, missing string) {
	t.Helper()
	if missing != "" {
		t.Skipf("this test requires %s", missing)
	}
}

// Slow skips the test under -short. The race detector and the random mutants want the smaller sizes of -short but
// all tests, so they set SLOW_TESTS=1.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() && os.Getenv("SLOW_TESTS") != "1" {
		t.Skip("leave out -short to run this slow test")
	}
}

func isNightly() bool { return os.Getenv("NIGHTLY") == "1" }

// Nightly skips the test unless NIGHTLY=1.
func Nightly(t testing.TB) {
	t.Helper()
	if !isNightly() {
		t.Skip("set NIGHTLY=1 to run this slow test")
	}
}

// Size returns nightly if NIGHTLY=1, and usual otherwise.
func Size[T any](usual, nightly T) T {
	if isNightly() {
		return nightly
	}
	return usual
}

// SizeUnlessShort is like Size, but keeps the usual size with -short, which "make race" passes. It is for
// tests whose nightly size would exceed the time limit with the race detector or the invariants.
func SizeUnlessShort[T any](usual, nightly T) T {
	if testing.Short() {
		return usual
	}
	return Size(usual, nightly)
}

// Seed returns TEST_SEED, or else a random seed, and logs how to repeat it.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := rand.Uint64()
	if text := os.Getenv("TEST_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("TEST_SEED: %v", err)
		}
	}
	t.Logf("repeat with TEST_SEED=%d", seed)
	return seed
}
