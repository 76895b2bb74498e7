package report

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// The plot's place within the viewBox of a chart in page.html.
const (
	plotLeft   = 56
	plotRight  = 540
	plotTop    = 12
	plotBottom = 252
)

// chart is an SVG drawing. All its positions are in the units of its viewBox.
type chart struct {
	Title, XTitle  string
	XTicks, YTicks []tick
	Lines          []line
	Marks          []mark
	x, y           axis
}

type tick struct {
	At    string
	Label string
}

type line struct{ Class, Path string }

// mark is a point that explains itself when the mouse is on it.
type mark struct {
	Class, Shape string // a shape is one of the symbols in page.html
	X, Y         string
	Label, Tip   string
}

type point struct{ x, y float64 }

func newChart(title, xTitle string, x, y axis) *chart {
	c := &chart{Title: title, XTitle: xTitle, x: x, y: y}
	for _, value := range x.ticks {
		c.XTicks = append(c.XTicks, tick{c.xOf(value), number(value)})
	}
	for _, value := range y.ticks {
		c.YTicks = append(c.YTicks, tick{c.yOf(value), number(value)})
	}
	return c
}

func (c *chart) xOf(value float64) string {
	return fmt.Sprintf("%.1f", plotLeft+c.x.share(value)*(plotRight-plotLeft))
}

func (c *chart) yOf(value float64) string {
	return fmt.Sprintf("%.1f", plotBottom-c.y.share(value)*(plotBottom-plotTop))
}

// addLine leaves a gap at each point whose y is NaN. A point between two gaps shows as a dot.
func (c *chart) addLine(class string, points []point) {
	var path strings.Builder
	drawing := false
	for _, p := range points {
		switch {
		case math.IsNaN(p.y):
			drawing = false
		case drawing:
			fmt.Fprintf(&path, "L%s %s", c.xOf(p.x), c.yOf(p.y))
		default:
			fmt.Fprintf(&path, "M%s %sh0", c.xOf(p.x), c.yOf(p.y))
			drawing = true
		}
	}
	c.Lines = append(c.Lines, line{class, path.String()})
}

func (c *chart) addMark(at point, m mark) {
	m.X = c.xOf(at.x)
	m.Y = c.yOf(at.y)
	c.Marks = append(c.Marks, m)
}

// axis goes from its first tick to its last.
type axis struct {
	ticks       []float64
	logarithmic bool
}

// share is 0 at the start of the axis, and 1 at its end.
func (a axis) share(value float64) float64 {
	low := a.ticks[0]
	high := a.ticks[len(a.ticks)-1]
	value = min(max(value, low), high)
	if a.logarithmic {
		return math.Log(value/low) / math.Log(high/low)
	}
	return (value - low) / (high - low)
}

// headroom keeps a round value off the edge of its chart.
const headroom = 1.05

// ticksMax labels fit beside each other.
const ticksMax = 11

// linearAxis goes from 0 to at least highest.
func linearAxis(highest float64) (a axis) {
	if highest <= 0 {
		highest = 1
	}
	const stepsMax = 7
	step := roundNumbers(highest/stepsMax, highest/stepsMax)[1]
	for i := range int(math.Ceil(highest/step)) + 1 {
		a.ticks = append(a.ticks, float64(i)*step)
	}
	return a
}

// logAxis has room for those of the values that are positive.
func logAxis(values []float64) axis {
	low := math.Inf(1)
	high := 0.0
	for _, value := range values {
		if value > 0 {
			low = min(low, value/headroom)
			high = max(high, value*headroom)
		}
	}
	if high == 0 {
		return axis{[]float64{1, 10}, true}
	}
	ticks := roundNumbers(low, high)
	if len(ticks) > ticksMax {
		ticks = nil
		for exponent := math.Floor(math.Log10(low)); exponent <= math.Ceil(math.Log10(high)); exponent++ {
			ticks = append(ticks, math.Pow(10, exponent))
		}
	}
	return axis{ticks, true}
}

// roundNumbers returns the part of the series 1, 2, 5, 10, 20 from the last number below low to the first that reaches high.
func roundNumbers(low, high float64) (series []float64) {
	for exponent := math.Floor(math.Log10(low)) - 1; ; exponent++ {
		for _, digit := range []float64{1, 2, 5} {
			n := digit * math.Pow(10, exponent)
			if n < low {
				series = nil
			}
			series = append(series, n)
			if n >= high {
				return series
			}
		}
	}
}

// number has three significant digits below 100, and groups the digits of a larger one.
func number(value float64) string {
	if value < 100 {
		rounded, _ := strconv.ParseFloat(strconv.FormatFloat(value, 'g', 3, 64), 64)
		return strconv.FormatFloat(rounded, 'f', -1, 64)
	}
	digits := strconv.FormatFloat(value, 'f', 0, 64)
	for at := len(digits) - 3; at > 0; at -= 3 {
		digits = digits[:at] + "," + digits[at:]
	}
	return digits
}

// millis formats microseconds as milliseconds. A latency of 0 is that of a run without pairs.
func millis(micros float64) string {
	if micros == 0 {
		return "–"
	}
	return number(micros / 1000)
}
