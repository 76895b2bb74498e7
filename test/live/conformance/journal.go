package main

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
)

// transcriptMaxLines keeps the output of a client that retries in a tight loop readable.
const transcriptMaxLines = 160

// journal records what happens in a scene, and wakes the scenario when something does. It is
// safe for concurrent use.
type journal struct {
	began   time.Time
	changed chan struct{} // holds a signal if there is a new entry

	mu      sync.Mutex
	entries []entry
	values  map[reflect.Type][]any // the events, the frames and so on
}

type entry struct {
	at   time.Time
	text string
}

func newJournal() *journal {
	return &journal{began: time.Now(), changed: make(chan struct{}, 1), values: map[reflect.Type][]any{}}
}

func (j *journal) add(value any, format string, args ...any) {
	j.mu.Lock()
	j.entries = append(j.entries, entry{time.Now(), fmt.Sprintf(format, args...)})
	if value != nil {
		j.values[reflect.TypeOf(value)] = append(j.values[reflect.TypeOf(value)], value)
	}
	j.mu.Unlock()
	select {
	case j.changed <- struct{}{}:
	default:
	}
}

func (j *journal) remark(format string, args ...any) { j.add(nil, format, args...) }

// find returns the recorded values of a type that match, oldest first.
func find[T any](j *journal, match func(T) bool) (found []T) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, value := range j.values[reflect.TypeFor[T]()] {
		if match(value.(T)) {
			found = append(found, value.(T))
		}
	}
	return found
}

// transcript leaves out the middle of a long journal, unless the whole is wanted.
func (j *journal) transcript(whole bool) string {
	j.mu.Lock()
	defer j.mu.Unlock()
	var lines []string
	for _, e := range j.entries {
		lines = append(lines, fmt.Sprintf("      %7.3f %.400s\n", e.at.Sub(j.began).Seconds(), e.text))
	}
	if extra := len(lines) - transcriptMaxLines; extra > 0 && !whole {
		lines = slices.Replace(lines, transcriptMaxLines/2, transcriptMaxLines/2+extra, fmt.Sprintf("      (%d more lines, which -v shows)\n", extra))
	}
	return strings.Join(lines, "")
}
