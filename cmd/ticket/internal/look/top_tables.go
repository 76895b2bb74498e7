package look

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/internal/api"
)

// topHeadings are in the order of api.UsageOrders.
var topHeadings = []string{"KEYS", "WAITERS", "CONNS", "REQ/S", "REFUSED/S"}

// topLabelMin is the width below which a narrow terminal loses columns rather than more of each name
// and host. An IPv4 address still fits.
const topLabelMin = 15

// topLine is a line of ticket top.
type topLine struct {
	style output.Style
	text  string
}

type topLines []topLine

func (lines topLines) text(paint output.Painter) string {
	var b strings.Builder
	for _, l := range lines {
		b.WriteString(paint.As(l.style, l.text) + "\n")
	}
	return b.String()
}

// topScreen draws over the previous screen, which does not flicker as clearing it would.
func topScreen(title string, warnings []string, u *api.Usage, order string, width, height int, paint output.Painter) string {
	const home, eraseLine, eraseBelow, wrapOff, wrapOn = "\x1b[H", "\x1b[K", "\x1b[J", "\x1b[?7l", "\x1b[?7h"
	width, height = cmp.Or(width, 80)-1, cmp.Or(height, 24)-1 // a serial line has no size; the cursor needs room
	lines := topLines{{output.Dim, title}}
	for _, warning := range warnings {
		for part := range slices.Chunk([]rune(strings.Join(strings.Fields(warning), " ")), max(width, 1)) {
			lines = append(lines, topLine{output.Yellow, string(part)})
		}
	}
	lines = append(append(lines, topLine{}), topTables(u, order, width, height-len(lines)-1)...)
	lines = lines[:min(len(lines), height)]
	for i := range lines {
		lines[i].text = clip(lines[i].text, width)
	}
	// Wide characters can make a line longer than clip knows.
	return home + wrapOff + strings.ReplaceAll(lines.text(paint), "\n", eraseLine+"\n") + eraseBelow + wrapOn
}

func clip(text string, width int) string {
	if runes := []rune(text); len(runes) > width {
		return string(runes[:max(width-1, 0)]) + "…"
	}
	return text
}

// topTables lays out the names, hosts and prefixes for so many columns and lines.
func topTables(u *api.Usage, order string, width, height int) topLines {
	const headingsAndGaps = 5
	shown := shareLines(height-headingsAndGaps, len(u.Names), len(u.Hosts), len(u.Prefixes))
	rows := []topRow{{output.Bold, "NAME", topHeadings, ""}}
	for _, r := range u.Names[:shown[0]] {
		rows = append(rows, newTopRow(&r, r.Name, ""))
	}
	rows = append(rows, topRow{}, topRow{output.Bold, "HOST", topHeadings, "NAME"})
	for _, r := range u.Hosts[:shown[1]] {
		rows = append(rows, newTopRow(&r, r.Host, cmp.Or(output.Printable(r.Name), "-")))
	}
	lines := alignTopRows(rows, slices.Index(api.UsageOrders, order), width)
	if len(u.Prefixes) == 0 {
		return lines
	}
	about := ""
	if u.PrefixesEstimated {
		about = "~"
	}
	digits := max(len("KEYS"), len(about+strconv.Itoa(u.Prefixes[0].Keys)))
	lines = append(lines, topLine{}, topLine{output.Bold, fmt.Sprintf("%*s  PREFIX", digits, "KEYS")})
	for _, p := range u.Prefixes[:shown[2]] {
		lines = append(lines, topLine{output.Plain, fmt.Sprintf("%*s  %s", digits, about+strconv.Itoa(p.Keys), output.Printable(p.Prefix))})
	}
	return lines
}

// shareLines gives each table a line in turn, until it has what it wants or none is left.
func shareLines(lines int, wanted ...int) []int {
	given := make([]int, len(wanted))
	for lines > 0 && !slices.Equal(given, wanted) {
		for i := range wanted {
			if lines > 0 && given[i] < wanted[i] {
				given[i]++
				lines--
			}
		}
	}
	return given
}

// topRow is a row of the names or the hosts. The zero value is an empty line.
type topRow struct {
	style   output.Style
	label   string
	figures []string
	name    string // of a host's secret
}

func newTopRow(r *api.UsageRow, label, name string) topRow {
	row := topRow{label: cmp.Or(output.Printable(label), "-"), name: name}
	count := func(n, used, quota int) string {
		if quota == 0 {
			return strconv.Itoa(n)
		}
		if used >= quota {
			row.style = output.Red
		}
		return fmt.Sprintf("%d/%d", n, quota)
	}
	rate := func(x float64) string {
		if x > 0 && x < 10 {
			return fmt.Sprintf("%.1f", x)
		}
		return fmt.Sprintf("%.0f", x)
	}
	row.figures = []string{
		count(r.Keys, r.Keys+r.Waiters, r.Quota.Keys), count(r.Waiters, r.Waiters, r.Quota.Waiters),
		count(r.Connections, r.Connections, r.Quota.Connections), rate(r.RequestsPerS), rate(r.RefusalsPerS),
	}
	return row
}

// alignTopRows fits rows into width. It shortens the labels first, and then leaves out columns from
// the right, but never the sorted one.
func alignTopRows(rows []topRow, sorted, width int) (lines topLines) {
	const gap = 2
	label, widths, figures := 0, make([]int, len(topHeadings)), 0
	for _, r := range rows {
		label = max(label, utf8.RuneCountInString(r.label))
		for i, figure := range r.figures {
			widths[i] = max(widths[i], gap+len(figure))
		}
	}
	for _, w := range widths {
		figures += w
	}
	for i := len(widths) - 1; i >= 0 && min(label, topLabelMin)+figures > width; i-- {
		if i != sorted {
			figures, widths[i] = figures-widths[i], 0
		}
	}
	label = max(1, min(label, width-figures))
	for _, r := range rows {
		text := fmt.Sprintf("%-*s", label, clip(r.label, label))
		for i, figure := range r.figures {
			if widths[i] > 0 {
				text += fmt.Sprintf("%*s", widths[i], figure)
			}
		}
		if label+figures+gap+len("NAME") <= width {
			text += "  " + r.name
		}
		lines = append(lines, topLine{r.style, strings.TrimRight(text, " ")})
	}
	return lines
}
