package fencing

import (
	"strings"
	"testing"
)

// turn is one that has begun.
type turn struct {
	token uint64
	value int
	lost  chan struct{}
}

// mustBegin begins a turn, and fails the test if it is not let in.
func mustBegin(t *testing.T, counter *FencedCounter, token uint64) turn {
	t.Helper()
	lost := make(chan struct{})
	value, ok := counter.Begin(token, lost)
	if !ok {
		t.Fatalf("token %d was not let in", token)
	}
	return turn{token, value, lost}
}

// wantViolation fails the test unless the counter reports this violation.
func wantViolation(t *testing.T, counter *FencedCounter, want string) {
	t.Helper()
	if err := counter.Err(); err == nil || !strings.Contains(err.Error(), "k: ") || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestTurnsAreWritten(t *testing.T) {
	counter := New("k")
	for i := range 3 {
		now := mustBegin(t, counter, uint64(10*i+1))
		if now.value != i || !counter.Commit(now.token, now.value+1) {
			t.Errorf("turn %d was shown %d, and was not written", i, now.value)
		}
	}
	if counter.Writes() != 3 || counter.Err() != nil || counter.Key() != "k" {
		t.Errorf("%d writes to %s, %v", counter.Writes(), counter.Key(), counter.Err())
	}
}

func TestTwoHoldersAreNoticed(t *testing.T) {
	counter := New("k")
	mustBegin(t, counter, 1)
	mustBegin(t, counter, 2)
	wantViolation(t, counter, "granted with token 2 while the holder of 1")
}

func TestAHolderMayFollowOneWhoseLeaseHasExpired(t *testing.T) {
	counter := New("k")
	first := mustBegin(t, counter, 1)
	close(first.lost)
	second := mustBegin(t, counter, 2)
	if counter.Commit(first.token, first.value+1) {
		t.Error("a late holder has written")
	}
	// It is still the second one's turn.
	if !counter.Commit(second.token, second.value+1) || counter.Err() != nil || counter.Writes() != 1 {
		t.Errorf("%d writes, %v", counter.Writes(), counter.Err())
	}
}

func TestALateHolderWritesNothingEvenWithoutASuccessor(t *testing.T) {
	counter := New("k")
	now := mustBegin(t, counter, 1)
	close(now.lost)
	if counter.Commit(now.token, now.value+1) || counter.Writes() != 0 {
		t.Error("a late holder has written")
	}
}

func TestAGrantThatComesTooLateIsNotUsed(t *testing.T) {
	counter := New("k")
	mustBegin(t, counter, 2)
	lost := make(chan struct{})
	close(lost)
	for token := range uint64(4) {
		if _, ok := counter.Begin(token, lost); ok {
			t.Errorf("token %d was let in after its lease", token)
		}
	}
	if counter.Err() != nil {
		t.Error(counter.Err())
	}
}

func TestATokenThatGoesBackIsRefusedAndNoticed(t *testing.T) {
	counter := New("k")
	now := mustBegin(t, counter, 5)
	counter.Commit(now.token, now.value+1)
	if _, ok := counter.Begin(4, make(chan struct{})); ok {
		t.Error("an older token was let in")
	}
	wantViolation(t, counter, "token 4 comes after 5")
}

func TestATokenThatIsGivenTwiceIsNoticed(t *testing.T) {
	counter := New("k")
	now := mustBegin(t, counter, 5)
	counter.Commit(now.token, now.value+1)
	mustBegin(t, counter, 5)
	wantViolation(t, counter, "token 5 was granted twice")
}

func TestATurnThatIsLostIsNoticed(t *testing.T) {
	counter := New("k")
	now := mustBegin(t, counter, 1)
	counter.Commit(now.token, now.value+1)
	next := mustBegin(t, counter, 2)
	counter.Commit(next.token, now.value+1) // as if it had read before the first one wrote
	wantViolation(t, counter, "the holder of 2 writes 1 over 1")
}

func TestTheFirstViolationIsKept(t *testing.T) {
	counter := New("k")
	mustBegin(t, counter, 1)
	mustBegin(t, counter, 2)
	mustBegin(t, counter, 2)
	wantViolation(t, counter, "granted with token 2")
}
