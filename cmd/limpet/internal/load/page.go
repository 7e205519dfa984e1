package load

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"math"
	"strings"

	"github.com/limpet-games/limpet/internal/base/botproto"
)

//go:embed page.html
var pageText string

var page = template.Must(template.New("page").Parse(pageText))

// Page writes the run as a self-contained HTML report.
func (r *Run) Page(out io.Writer, title string) error {
	return page.Execute(out, struct {
		*Run
		Title  string
		Charts []chart
	}{r, title, r.charts()})
}

// chart shows how a few values change over the run.
type chart struct {
	Title string
	Lines []line
	Marks []mark // of the y axis
	Times []mark // of the x axis
	Hints []hint
}

// line is one value over time, as the points of a polyline.
type line struct{ Name, Points string }

// mark is a place on an axis.
type mark struct {
	At   float64
	Text string
}

// hint is a tooltip.
type hint struct {
	X, Width float64
	Text     string
}

// The charts' size, in their own units.
const (
	chartWidth  = 600.0
	chartHeight = 160.0
)

// value is one series of a chart. A negative result means no data.
type value struct {
	name string
	of   func(Moment) float64
}

// timesValues returns the median and p99 series of a duration.
func timesValues(times func(*botproto.Figures) botproto.Times) []value {
	of := func(pick func(botproto.Times) float64) func(Moment) float64 {
		return func(m Moment) float64 {
			if t := times(&m.Figures); t.Count > 0 {
				return pick(t)
			}
			return -1
		}
	}
	return []value{{"median", of(func(t botproto.Times) float64 { return t.P50 })}, {"p99", of(func(t botproto.Times) float64 { return t.P99 })}}
}

func (r *Run) charts() []chart {
	perPlayer := func(count func(*botproto.Figures) uint64) func(Moment) float64 {
		return func(m Moment) float64 {
			return float64(count(&m.Figures)) / max(m.Figures.Played, 0.001) / 1024
		}
	}
	count := func(of func(*botproto.Figures) uint64) func(Moment) float64 {
		return func(m Moment) float64 { return float64(of(&m.Figures)) }
	}
	timers := value{"bot timer lag, p99", func(m Moment) float64 { return m.Figures.Timers.P99 }}
	return []chart{
		r.chart("Latency (input to state), ms",
			append(timesValues(func(f *botproto.Figures) botproto.Times { return f.Latency }), timers)...),
		r.chart("State lag, ms", timesValues(func(f *botproto.Figures) botproto.Times { return f.Lateness })...),
		r.chart("State interval, ms", timesValues(func(f *botproto.Figures) botproto.Times { return f.Gaps })...),
		r.chart("Players", value{"playing", func(m Moment) float64 { return float64(m.Playing) }}),
		r.chart("KB per second per player", value{"down", perPlayer(func(f *botproto.Figures) uint64 { return f.Down })},
			value{"up", perPlayer(func(f *botproto.Figures) uint64 { return f.Up })}),
		r.chart("Errors and disconnects", value{"errors", count(func(f *botproto.Figures) uint64 { return f.Errors })},
			value{"connections lost", count(func(f *botproto.Figures) uint64 { return f.Dropped })},
			value{"rewinds", count(func(f *botproto.Figures) uint64 { return f.Rewound })}),
	}
}

func (r *Run) chart(title string, values ...value) chart {
	c := chart{Title: title}
	top, end := 0.0, 1.0
	for _, m := range r.History {
		end = max(end, m.At)
		for _, v := range values {
			top = max(top, v.of(m))
		}
	}
	step := roundStep(top / 4)
	top = max(step, math.Ceil(top/step)*step)
	for y := 0.0; y <= top*1.001; y += step {
		c.Marks = append(c.Marks, mark{chartHeight * (1 - y/top), fmt.Sprintf("%g", math.Round(y*1e6)/1e6)})
	}
	for x, step := 0.0, roundStep(end/6); x <= end; x += step {
		c.Times = append(c.Times, mark{chartWidth * x / end, fmt.Sprintf("%g s", math.Round(x*1e6)/1e6)})
	}
	for _, v := range values {
		var points strings.Builder
		for _, m := range r.History {
			if v.of(m) < 0 {
				continue
			}
			fmt.Fprintf(&points, "%.1f,%.1f ", chartWidth*m.At/end, chartHeight*(1-v.of(m)/top))
		}
		c.Lines = append(c.Lines, line{v.name, points.String()})
	}
	before := 0.0
	for _, m := range r.History {
		text := fmt.Sprintf("%.0f s", m.At)
		for _, v := range values {
			if v.of(m) < 0 {
				continue
			}
			text += fmt.Sprintf("\n%s: %s", v.name, ms(v.of(m)))
		}
		x := chartWidth * m.At / end
		c.Hints = append(c.Hints, hint{before, x - before, text})
		before = x
	}
	return c
}

// roundStep returns the next 1, 2 or 5 times a power of ten.
func roundStep(v float64) float64 {
	if v <= 0 {
		return 1
	}
	power := math.Pow(10, math.Floor(math.Log10(v)))
	for _, times := range []float64{1, 2, 5} {
		if v <= times*power {
			return times * power
		}
	}
	return 10 * power
}
