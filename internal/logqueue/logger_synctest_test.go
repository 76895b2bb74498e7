package logqueue

import (
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// logDisk blocks writes until it is resumed, and fails them once it is full.
type logDisk struct {
	resumed chan struct{}
	mu      sync.Mutex
	free    int
	text    string
}

func newLogDisk() (*logDisk, *Logger) {
	d := &logDisk{resumed: make(chan struct{}), free: 10 * queueBytes}
	return d, NewLogger(NewWriter(d), "text", slog.LevelError)
}

func (d *logDisk) resume() { close(d.resumed) }

func (d *logDisk) setFree(bytes int) {
	synctest.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.free = bytes
}

func (d *logDisk) Write(b []byte) (n int, err error) {
	<-d.resumed
	d.mu.Lock()
	defer d.mu.Unlock()
	if n = min(len(b), d.free); n < len(b) {
		err = syscall.ENOSPC
	}
	d.text, d.free = d.text+string(b[:n]), d.free-n
	return n, err
}

var logDecoration = regexp.MustCompile(`(?m)^time=\S+ level=\S+ msg=|"`)

func (d *logDisk) want(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	var got []string
	for line := range strings.Lines(d.text) {
		got = append(got, logDecoration.ReplaceAllString(strings.TrimSpace(line), ""))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// flood writes the lines "1" to "10", of which four fill the queue.
func flood(l *Logger) {
	for i := 1; i <= 10; i++ {
		fmt.Fprintf(l.out, "%*d\n", queueBytes/4-1, i)
		synctest.Wait()
	}
}

func wantDuration(t *testing.T, want time.Duration, f func()) {
	t.Helper()
	began := time.Now()
	f()
	if got := time.Since(began); got != want {
		t.Errorf("took %v, want %v", got, want)
	}
}

func TestLogDropsTheOldestLinesAndCountsThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, l := newLogDisk()
		wantDuration(t, 0, func() { flood(l) })
		if n := l.out.dropped.Load(); n != 5 {
			t.Errorf("%d lines dropped", n)
		}
		d.resume()
		d.want(t, "1", "log lines dropped lines=5", "7", "8", "9", "10")
	})
}

// burst logs twice as many lines for programs as the queue holds.
func burst(l *Logger) (lines int) {
	for ; lines < 32; lines++ {
		l.JSON("record", "text", strings.Repeat("x", queueBytes/16))
	}
	return lines
}

func TestABurstOfJSONLinesWaitsForAReaderThatIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, l := newLogDisk()
		time.AfterFunc(100*time.Millisecond, d.resume)
		lines := burst(l)
		l.Flush()
		if got := strings.Count(d.text, `"record"`); got != lines {
			t.Errorf("%d of %d lines were written", got, lines)
		}
	})
}

func TestABurstOfJSONLinesGivesUpOnAStalledReaderAndDisplacesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, l := newLogDisk()
		l.Error("first")
		l.Error("important")
		wantDuration(t, time.Second, func() { burst(l) })
		d.resume()
		l.Flush()
		if !strings.Contains(d.text, "important") || !strings.Contains(d.text, "log lines dropped") {
			t.Errorf("the log begins with %.300s", d.text)
		}
	})
}

func TestLogFlushWaitsUpToASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, l := newLogDisk()
		wantDuration(t, 0, l.out.Flush)
		l.Error("last")
		wantDuration(t, time.Second, l.out.Flush)
		time.AfterFunc(900*time.Millisecond, d.resume)
		wantDuration(t, 900*time.Millisecond, l.out.Flush)
		d.want(t, "last")
	})
}

func TestLogAuditWaitsUpToASecondAndOvertakesAFullQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, l := newLogDisk()
		flood(l)
		var err error
		wantDuration(t, time.Second, func() { err = l.Audit("refused") })
		if !errors.Is(err, errStalled) {
			t.Errorf("got %v", err)
		}
		time.AfterFunc(900*time.Millisecond, d.resume)
		if err := l.Audit("allowed"); err != nil {
			t.Error(err)
		}
		d.want(t, "1", "log lines dropped lines=5", "allowed", "7", "8", "9", "10")
	})
}

func TestLogRetractsAnAuditLineThatHangsInTheWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, l := newLogDisk()
		if err := l.Audit("release", "key", "k"); !errors.Is(err, errStalled) {
			t.Errorf("got %v", err)
		}
		synctest.Wait()
		flood(l)
		d.resume()
		d.want(t, "release key=k", "log lines dropped lines=6",
			"release was not carried out error=standard error is not being read key=k", "7", "8", "9", "10")
	})
}

func TestLogRecoversFromAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, l := newLogDisk()
		d.resume()
		d.setFree(len("time"))
		for _, action := range []string{"torn", "unwritten"} {
			if err := l.Audit(action); !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("%s: got %v", action, err)
			}
		}
		l.Error("lost")
		d.setFree(queueBytes)
		l.Error("back")
		d.want(t, "time", "log lines dropped lines=1", "torn was not carried out error=no space left on device", "back")
	})
}
