// Package families adds the HELP and TYPE lines to the page of metrics.
//
// The metrics library can write no help texts, so they are in families.txt. A new metric needs a
// line there: Describe refuses a metric without one, and a test looks for such names in the source.
package families

import (
	"bytes"
	_ "embed"
	"fmt"
	"io"
	"strings"
	"sync"
)

// ownPrefix begins the name of each metric that is ours and not the library's.
const ownPrefix = "ticketd_"

//go:embed families.txt
var catalogue string

type family struct{ name, kind, help string }

var byName = sync.OnceValue(func() map[string]family {
	families := map[string]family{}
	for line := range strings.Lines(catalogue) {
		if fields := strings.SplitN(strings.TrimSpace(line), " ", 3); len(fields) == 3 && fields[0] != "#" {
			families[fields[0]] = family{fields[0], fields[1], fields[2]}
		}
	}
	return families
})

// find returns the family of a sample's name.
func find(name string) (family, bool) {
	if f, ok := byName()[name]; ok {
		return f, true
	}
	for _, suffix := range []string{"_bucket", "_sum", "_count"} {
		if f := byName()[strings.TrimSuffix(name, suffix)]; f.kind == "histogram" || f.kind == "summary" {
			return f, true
		}
	}
	return family{}, false
}

func familyOf(sample []byte) family {
	name := string(sample[:bytes.IndexAny(sample, "{ ")])
	f, ok := find(name)
	switch {
	case ok:
		return f
	case strings.HasPrefix(name, ownPrefix):
		panic("BUG: the metric " + name + " needs a line in server/internal/families/families.txt")
	}
	// What the library reports depends on the platform, which must not cost the whole page.
	return family{name, "untyped", "A figure of the Go runtime or of the operating system."}
}

// Describe writes samples, which are lines in Prometheus' text format, to w. It brings the
// samples of each family together, below the family's HELP and TYPE.
func Describe(w io.Writer, samples []byte) {
	var order []family
	lines := map[string][]byte{}
	for sample := range bytes.Lines(samples) {
		f := familyOf(sample)
		if lines[f.name] == nil {
			order = append(order, f)
		}
		lines[f.name] = append(lines[f.name], sample...)
	}
	for _, f := range order {
		fmt.Fprintf(w, "# HELP %s %s\n# TYPE %s %s\n%s", f.name, f.help, f.name, f.kind, lines[f.name])
	}
}
