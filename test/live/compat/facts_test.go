//go:build compat

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/require"
)

// facts are lines of the form "subject => value", in the order of observation.
type facts []string

const arrow = " => "

func (f *facts) add(subject string, value any) {
	if line := fmt.Sprint(subject, arrow, value); !slices.Contains(*f, line) {
		*f = append(*f, line)
	}
}

// addLines adds the facts that an observer in another language has printed.
func (f *facts) addLines(text []byte) {
	for line := range strings.Lines(string(text)) {
		subject, value, _ := strings.Cut(strings.TrimSpace(line), arrow)
		f.add(subject, value)
	}
}

// addJSON adds the type of every field of a JSON document.
func (f *facts) addJSON(subject string, document []byte) {
	var value any
	if err := json.Unmarshal(document, &value); err != nil {
		f.add(subject, "not JSON")
		return
	}
	first := len(*f)
	f.addTypes(subject+" $", value)
	slices.Sort((*f)[first:])
}

func (f *facts) addTypes(path string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			f.addTypes(path+"."+name, field)
		}
	case []any:
		f.add(path, "array")
		for _, element := range value {
			f.addTypes(path+"[]", element)
		}
	case float64:
		f.add(path, "number")
	case nil:
		f.add(path, "null")
	default:
		f.add(path, fmt.Sprintf("%T", value))
	}
}

// about returns the values that f has for the subject of fact.
func (f facts) about(fact string) (values []string) {
	subject, _, _ := strings.Cut(fact, arrow)
	for _, line := range f {
		if value, ok := strings.CutPrefix(line, subject+arrow); ok {
			values = append(values, value)
		}
	}
	return values
}

// without returns the facts of f that older lacks. A new value for an old subject is such a fact.
func (f facts) without(older facts) facts {
	return slices.DeleteFunc(slices.Clone(f), func(fact string) bool { return slices.Contains(older, fact) })
}

// readLines returns a file's lines, except blank ones and comments.
func readLines(t *testing.T, name string) []string {
	t.Helper()
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	return slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return line == "" || line[0] == '#' })
}

// compare returns what is wrong with today's facts. exceptions maps a recorded fact to
// the value that its subject has now.
func compare(recorded, observed facts, exceptions map[string]string) (problems []string) {
	for _, fact := range recorded {
		instead, excepted := exceptions[fact]
		holds, values := slices.Contains(observed, fact), observed.about(fact)
		switch {
		case excepted && holds:
			problems = append(problems, "stale exception, this still holds: "+fact)
		case excepted && !slices.Contains(values, instead):
			problems = append(problems, fmt.Sprintf("%s\n\tthe exception allows %q, today: %q", fact, instead, values))
		case !excepted && !holds:
			problems = append(problems, fmt.Sprintf("%s\n\ttoday: %q", fact, values))
		}
	}
	return problems
}

func TestCompare(t *testing.T) {
	exception := map[string]string{"a => 1": "2"}
	for name, c := range map[string]struct {
		observed   facts
		exceptions map[string]string
		problems   int
	}{
		"added":              {facts{"b => 1", "a => 1"}, nil, 0},
		"removed":            {facts{"b => 1"}, nil, 1},
		"changed":            {facts{"a => 2"}, nil, 1},
		"changed as allowed": {facts{"a => 2"}, exception, 0},
		"changed otherwise":  {facts{"a => 3"}, exception, 1},
		"stale exception":    {facts{"a => 1"}, exception, 1},
	} {
		if got := compare(facts{"a => 1"}, c.observed, c.exceptions); len(got) != c.problems {
			t.Errorf("%s: got %q, want %d problems", name, got, c.problems)
		}
	}
}

func TestOnlyFactsThatAnOlderReleaseHasAreLeftOut(t *testing.T) {
	older := facts{"same => 1", "changed => 1", "removed => 1"}
	observed := facts{"same => 1", "changed => 2", "added => 1"}
	if got, want := observed.without(older), (facts{"changed => 2", "added => 1"}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
