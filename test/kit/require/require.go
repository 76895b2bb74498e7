// Package require ends a test when a step fails, or when what it waits for does not happen.
package require

import (
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	// patience is generous, because only a failing test waits that long, and CI machines stall.
	patience = 3 * time.Minute
	// Polls slow down as a wait goes on: most conditions hold within milliseconds, and some cost a request.
	pollMin, pollMax = time.Millisecond, 20 * time.Millisecond
)

// NoError ends the test if err is not nil.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Result returns a function that is NoError for a call that also returns a value.
func Result[T any](t testing.TB) func(T, error) T {
	return func(value T, err error) T {
		t.Helper()
		NoError(t, err)
		return value
	}
}

// Value returns value, or panics with err. Unlike Result it needs no test, and works on any goroutine.
func Value[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Lines ends the test unless text has one line for each of parts, which contains it.
func Lines(t testing.TB, text string, parts ...string) {
	t.Helper()
	if !slices.EqualFunc(slices.Collect(strings.Lines(text)), parts, strings.Contains) {
		t.Fatalf("want lines with %q, got\n%s", parts, text)
	}
}

// Eventually calls done until it reports true, and ends the test if that takes minutes.
func Eventually(t testing.TB, what string, done func() bool) {
	t.Helper()
	for began := time.Now(); !done(); {
		waited := time.Since(began)
		if waited > patience {
			t.Fatalf("timed out after %v, waiting for this: %s", patience, what)
		}
		time.Sleep(min(max(waited/20, pollMin), pollMax))
	}
}
