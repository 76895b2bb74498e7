package cluster

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	logKeptBytes = 256 << 10 // of the latest output
	logEndBytes  = 8 << 10   // of that, for messages
)

// Log collects the output of successive processes. The zero value is empty. It is safe
// for concurrent use.
type Log struct {
	// File gets all of it, and is made if need be. Empty: none does. It is set before
	// the first process starts.
	File string

	mu    sync.Mutex
	text  []byte
	lines []Line // only with File
}

// Line is a line of output, with its newline, and when its first byte arrived.
type Line struct {
	Arrived time.Time
	Text    string
}

// Lines returns everything that went to File.
func (l *Log) Lines() []Line {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.lines)
}

// String returns the retained output: at least the last 256 KiB.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return string(l.text)
}

// Tail is the last of it, a page or two.
func (l *Log) Tail() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return string(lastLines(l.text, logEndBytes))
}

func (l *Log) add(b []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.keep(b)
}

// endLine ends a line that its process has not ended.
func (l *Log) endLine() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.text) > 0 && l.text[len(l.text)-1] != '\n' {
		l.keep([]byte("\n"))
	}
}

func (l *Log) keep(b []byte) {
	l.text = append(l.text, b...)
	if len(l.text) > 2*logKeptBytes {
		l.text = bytes.Clone(lastLines(l.text, logKeptBytes))
	}
	if l.File == "" {
		return
	}
	for text := range strings.Lines(string(b)) {
		if last := len(l.lines) - 1; last >= 0 && !strings.HasSuffix(l.lines[last].Text, "\n") {
			l.lines[last].Text += text
		} else {
			l.lines = append(l.lines, Line{time.Now(), text})
		}
	}
	// What can't be written is missing there.
	if f, err := os.OpenFile(l.File, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644); err == nil {
		_, _ = f.Write(b)
		_ = f.Close()
	}
}

// lastLines are the whole lines among the last bytes of text, or just these if they
// are one line.
func lastLines(text []byte, size int) []byte {
	if len(text) <= size {
		return text
	}
	text = text[len(text)-size:]
	if _, lines, found := bytes.Cut(text, []byte("\n")); found && len(lines) > 0 {
		return lines
	}
	return text
}
