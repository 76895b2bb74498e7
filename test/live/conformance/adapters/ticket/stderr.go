package main

import (
	"bufio"
	"os"
	"strings"
	"sync/atomic"

	"ticketing/test/live/conformance/internal/adapter"
)

// errorStream is ticket's standard error, which stands for the application's log.
type errorStream struct {
	writer   *os.File
	blocked  atomic.Bool
	lastLine chan string
}

func newErrorStream() *errorStream {
	reader, writer, err := os.Pipe()
	adapter.Must(err)
	s := &errorStream{writer: writer, lastLine: make(chan string)}
	go func() {
		defer reader.Close()
		last := ""
		for lines := bufio.NewScanner(reader); lines.Scan(); {
			if s.blocked.Load() {
				select {}
			}
			last = lines.Text()
			adapter.Emit("log", adapter.Fields{"message": last})
		}
		s.lastLine <- last
	}()
	return s
}

// block stops reading for good, and fills the pipe, so that ticket's next write never returns.
func (s *errorStream) block() {
	s.blocked.Store(true)
	go s.writer.WriteString(strings.Repeat("\n", 4<<20)) // more than a pipe holds
}

// close returns the last line, which is the error if ticket has failed.
func (s *errorStream) close() string {
	adapter.Must(s.writer.Close())
	return <-s.lastLine
}
