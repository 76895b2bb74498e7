package client

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"ticketing/test/kit/need"
)

// loneCaller is a Client whose reader has just stood aside.
type loneCaller struct {
	*Client
	cn      *conn
	far     net.Conn
	waiting <-chan struct{} // see grantAllButHeld
}

// newLoneCaller with a gap of an hour leaves no timer that could make up for a missing wake-up.
func newLoneCaller(t *testing.T, gap time.Duration, over layer) *loneCaller {
	t.Parallel()
	l := &loneCaller{}
	l.Client, l.cn, l.far = socketPairOver(t, gap, over)
	l.waiting = grantAllButHeld(l.far)
	l.loopUntilAlone(t)
	return l
}

func (l *loneCaller) loopUntilAlone(t *testing.T) {
	for range 100_000 {
		makePair(t.Context(), t, l.Client)
		l.cn.mu.Lock()
		reader := l.cn.reader
		l.cn.mu.Unlock()
		if reader == nobodyReads {
			return
		}
	}
	t.Fatal("the reader does not stand aside")
}

// waitInBackground returns once the server has an acquire that it will not answer.
func (l *loneCaller) waitInBackground(ctx context.Context) <-chan error {
	result := make(chan error, 1)
	go func() {
		_, err := l.Acquire(ctx, "held")
		result <- err
	}()
	<-l.waiting
	return result
}

// soon waits less than silenceLimit, which would end any wait.
func soon[T any](t *testing.T, c <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-c:
	case <-time.After(silenceLimit - time.Second):
		t.Fatal("it did not happen")
	}
	return value
}

func TestCancellingGetsALoneCallerOutOfItsRead(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, over layer) {
		l := newLoneCaller(t, time.Hour, over)
		ctx, cancel := context.WithCancel(t.Context())
		result := l.waitInBackground(ctx)
		cancel()
		if err := soon(t, result); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		l.cleanups.Wait() // for the answer to the withdrawal
		makePair(t.Context(), t, l.Client)
	})
}

func TestOthersAreAnsweredWhileALoneCallerWaits(t *testing.T) {
	need.Slow(t)
	withAndWithoutTLS(t, func(t *testing.T, over layer) {
		l := newLoneCaller(t, time.Hour, over)
		l.waitInBackground(t.Context())
		makePair(t.Context(), t, l.Client)
	})
}

func TestACallThatNobodyWaitsForRecallsTheReader(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, over layer) {
		l := newLoneCaller(t, time.Hour, over)
		for cl := l.cn.send(probe([]string{"k"})); !cl.done.Load(); {
			soon(t, cl.wake)
		}
		l.loopUntilAlone(t)
	})
}

// The context of a call may end just as its answer arrives.
func TestALateInterruptionHarmsNobody(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, over layer) {
		l := newLoneCaller(t, time.Hour, over)
		for range 2 { // it hits a caller, and then the reader's goroutine
			l.cn.interrupt()
			makePair(t.Context(), t, l.Client)
		}
	})
}

func TestABreakIsNoticedWhileTheReaderStandsAside(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, over layer) {
		l := newLoneCaller(t, 50*time.Millisecond, over)
		l.far.Close()
		soon(t, l.cn.ended)
	})
}

func TestCloseGetsALoneCallerOutOfItsRead(t *testing.T) {
	need.Slow(t)
	withAndWithoutTLS(t, func(t *testing.T, over layer) {
		l := newLoneCaller(t, 50*time.Millisecond, over)
		result := l.waitInBackground(context.Background())
		go l.Close()
		if err := soon(t, result); !errors.Is(err, ErrClosed) {
			t.Fatal(err)
		}
	})
}

func TestAConnectionEndsAlthoughALoneCallersRecordsAreStuck(t *testing.T) {
	_, cn, _ := socketPairOver(t, loneGap, overTLS)
	cn.records.mu.Lock() // as the writer does while the socket is full
	defer cn.records.mu.Unlock()
	cn.mu.Lock()
	cn.hasUnsent = true
	cn.mu.Unlock()
	go cn.end(ErrClosed)
	soon(t, cn.ended)
}
