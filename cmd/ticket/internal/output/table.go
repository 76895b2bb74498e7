package output

import (
	"strings"
	"text/tabwriter"
)

// Table is lines of cells, each with a style.
type Table struct {
	styles []Style
	lines  []string // cells with tabs between them
}

// Add appends a line.
func (t *Table) Add(style Style, cells ...string) {
	t.styles = append(t.styles, style)
	t.lines = append(t.lines, strings.Join(cells, "\t"))
}

// Render aligns the cells before it colours them, since escape sequences have no width.
func (t *Table) Render(paint Painter) string {
	var aligned, painted strings.Builder
	w := tabwriter.NewWriter(&aligned, 0, 0, 2, ' ', 0)
	_, _ = w.Write([]byte(strings.Join(t.lines, "\n"))) // a Builder does not fail
	_ = w.Flush()
	for i, line := range strings.SplitN(aligned.String(), "\n", len(t.styles)) {
		painted.WriteString(paint.As(t.styles[i], line) + "\n")
	}
	return painted.String()
}
