package console

import (
	"fmt"
	"html/template"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
)

// samples are the minutes of a queue, from oldest to newest. There is at least one.
type samples []history.Sample

// measure takes one number from a sample.
type measure func(*history.Sample) uint32

func sent(s *history.Sample) uint32    { return s.Sent }
func deleted(s *history.Sample) uint32 { return s.Deleted }
func failed(s *history.Sample) uint32  { return s.Failed }
func died(s *history.Sample) uint32    { return s.Died }
func ready(s *history.Sample) uint32   { return s.Ready }
func dead(s *history.Sample) uint32    { return s.Dead }

func (s samples) values(of measure) []float64 {
	values := make([]float64, len(s))
	for i := range s {
		values[i] = float64(of(&s[i]))
	}
	return values
}

func (s samples) sum(of measure) (n float64) {
	for i := range s {
		n += float64(of(&s[i]))
	}
	return n
}

// lastMinute estimates the events of the last 60 seconds, and returns how many of these seconds the history covers.
func (s samples) lastMinute(of measure) (events, seconds float64) {
	current := &s[len(s)-1]
	events, seconds = float64(of(current)), current.Seconds
	if len(s) > 1 {
		before := &s[len(s)-2]
		part := min(before.Seconds, 60-seconds)
		events, seconds = events+float64(of(before))*part/before.Seconds, seconds+part
	}
	return events, max(1, seconds)
}

// perMinute and perSecond complete the current minute from the one before, so that a chart does not drop at its end.
func (s samples) perMinute(of measure) []float64 {
	values := s.values(of)
	values[len(s)-1], _ = s.lastMinute(of)
	return values
}

func (s samples) perSecond(of measure) []float64 {
	values := make([]float64, len(s))
	for i := range s {
		events, seconds := s[:i+1].lastMinute(of)
		values[i] = events / seconds
	}
	return values
}

// chart draws minutes from left to right, in a box of 1000 by 100.
type chart struct {
	Title, Class string
	Minutes      int   // at least 2
	End          int64 // time of the last minute in milliseconds
	Lines        []line
	X, Y, Events []tick
	Releases     []tick // from newest to oldest
}

// line is a row of values that ends now. If it is shorter than its chart, the chart begins with a gap.
type line struct {
	Name, Class string
	Shape       string // line, area or bars. The bars of a chart are stacked
	values      []float64

	Path, Area string
	Now, Texts string // the last value, and all values for the cursor
}

// tick is a label at a position in percent.
type tick struct {
	At   float64
	Text string
}

func (p *page) chart(title string, minutes int, format func(float64) string, lines ...line) *chart {
	end := p.Now.Truncate(time.Minute)
	c := &chart{Title: title, Minutes: minutes, End: end.UnixMilli(), Lines: lines, X: timeAxis(end.Add(-time.Duration(minutes-1)*time.Minute), end)}
	highest, stacked := 2.0, make([]float64, minutes)
	for _, l := range lines {
		for i, v := range l.values {
			if stacked[i] += v; l.Shape == "bars" {
				v = stacked[i]
			}
			highest = max(highest, v)
		}
	}
	top := highest * 1.15
	for v, step := 0.0, roundStep(top/3); v <= top; v += step {
		text := format(v)
		if !strings.Contains(text, " ") || v == 0 { // it has no unit
			text = short(v)
		}
		c.Y = append(c.Y, tick{math.Round(1000*v/top) / 10, text})
	}
	clear(stacked)
	for i := range c.Lines {
		c.Lines[i].draw(stacked, top, format)
	}
	return c
}

// roundStep returns the next number that begins with 1, 2 or 5.
func roundStep(least float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(least)))
	for _, digit := range []float64{1, 2, 5} {
		if digit*power >= least {
			return digit * power
		}
	}
	return 10 * power
}

// draw computes the path. stacked has the height of the earlier bars for each minute of the chart.
func (l *line) draw(stacked []float64, top float64, format func(float64) string) {
	gap, step := len(stacked)-len(l.values), 1000/float64(len(stacked)-1)
	texts := make([]string, len(stacked))
	var path []byte
	for i, v := range l.values {
		x, height := float64(gap+i)*step, 100*v/top
		texts[gap+i] = format(v)
		switch width := min(0.7*step, 40); {
		case l.Shape != "bars":
			path = appendPoint(path, x, 100-height)
		case v > 0:
			path = fmt.Appendf(path, "M%.1f %.1fv-%.1fh%.1fv%.1fz", x*(1000-width)/1000, 100-stacked[i], height, width, height)
			stacked[i] += height
		}
	}
	l.Path, l.Now, l.Texts = string(path), texts[len(texts)-1], strings.Join(texts, "|")
	switch {
	case l.Shape != "bars" && len(l.values) == 1:
		l.Path += "h-20" // a single point is invisible
	case l.Shape == "area":
		l.Area = fmt.Sprintf("%sV100H%.1fz", l.Path, float64(gap)*step)
	}
}

func appendPoint(path []byte, x, y float64) []byte {
	if len(path) == 0 {
		path = append(path, 'M')
	}
	for _, f := range [...]float64{x, y} {
		tenths := int64(f*10 + 0.5)
		path = append(strconv.AppendInt(path, tenths/10, 10), '.', '0'+byte(tenths%10), ' ')
	}
	return path
}

// timeAxis returns up to five round times.
func timeAxis(from, to time.Time) (ticks []tick) {
	length := to.Sub(from)
	step, layout := (length/4).Truncate(day)+day, "2 Jan"
	for _, seconds := range []time.Duration{1, 2, 5, 15, 30, 60, 120, 300, 900, 1800, 3600, 7200, 21600} {
		if seconds*time.Second*5 > length {
			if step, layout = seconds*time.Second, "15:04"; seconds < 60 {
				layout = time.TimeOnly
			}
			break
		}
	}
	for t := from.Truncate(step).Add(step); t.Before(to); t = t.Add(step) {
		if at := position(t, from, to); at > 3 && at < 97 {
			ticks = append(ticks, tick{at, t.Format(layout)})
		}
	}
	return ticks
}

// position returns where a time is between two others, in percent.
func position(t, from, to time.Time) float64 {
	return math.Round(10_000*min(1, max(0, share(t.Sub(from), to.Sub(from))))) / 100
}

// spark draws a small chart without axes in a colour of the style sheet.
func spark(values []float64, colour string) template.HTML {
	if len(values) == 1 {
		values = []float64{values[0], values[0]}
	}
	var path []byte
	highest := max(1, slices.Max(values))
	for i, v := range values {
		path = appendPoint(path, 1+78*float64(i)/float64(len(values)-1), 18.5-17*v/highest)
	}
	return markup(`<svg class="spark" viewBox="0 0 80 20" style="color:var(--%s)" aria-hidden="true"><path d="%s"/></svg>`, colour, string(path))
}

func wholeNumber(f float64) string { return number(f) }

// jobsChart shows the throughput, and for admins when the leader changed.
func (p *page) jobsChart(s samples, minutes int) (*chart, error) {
	c := p.chart("Jobs per second", minutes, rate,
		line{Name: "sent", Class: "ready", values: s.perSecond(sent)}, line{Name: "done", Class: "done", values: s.perSecond(deleted)})
	records, err := p.audit(&fsmpb.ListAudit{Limit: pageRows})
	for _, r := range records {
		if at := position(p.Time(r.TimeMs), p.Now.Add(-time.Duration(minutes-1)*time.Minute), p.Now); r.Action == "new_leader" && at > 0 {
			c.Events = append(c.Events, tick{at, "New leader"})
		}
	}
	return c, err
}

func (p *page) failuresChart(s samples, minutes int) *chart {
	return p.chart("Failed attempts per minute", minutes, wholeNumber, line{Class: "dead", Shape: "bars", values: s.perMinute(failed)})
}

// shownReleases limits the marks in a chart.
const shownReleases = 20

// markReleases marks the minutes in which new releases took their first job, in charts of one length.
// It returns these releases from newest to oldest.
func (q *queue) markReleases(charts []*chart) []history.Release {
	end := time.UnixMilli(charts[0].End)
	start := end.Add(-time.Duration(charts[0].Minutes-1) * time.Minute)
	releases := q.page.Node.History().Releases(start.UnixMilli(), q.names...)
	slices.Reverse(releases)
	releases = first(shownReleases, releases)
	for _, r := range releases {
		mark := tick{position(time.UnixMilli(r.FirstMS).Truncate(time.Minute), start, end), r.Name}
		for _, c := range charts {
			c.Releases = append(c.Releases, mark)
		}
	}
	return releases
}

// timeRange is a choice for the charts and for the attempts in the table of queues.
type timeRange struct {
	Name    string
	Minutes int
}

var timeRanges = []timeRange{{"15 min", 15}, {"1 h", 60}, {"6 h", 360}, {"24 h", history.MaxMinutes}}

// rangeOf returns the time range with a number of minutes. The default is an hour.
func rangeOf(minutes string) timeRange {
	for _, r := range timeRanges {
		if strconv.Itoa(r.Minutes) == minutes {
			return r
		}
	}
	return timeRanges[1]
}

// metrics collects the charts of one queue.
func metrics(p *page) (any, error) {
	if err := p.openQueue(); err != nil {
		return nil, err
	}
	minutes := p.Range.Minutes
	if !p.Query.Has("minutes") && len(p.Queue.samples(minutes)) <= 15 {
		minutes = 15
	}
	s := p.Queue.samples(minutes)
	of := func(name, class string, m measure) line { return line{Name: name, Class: class, values: s.values(m)} }
	jobs, err := p.jobsChart(s, minutes)
	if err != nil {
		return nil, err
	}
	charts := []*chart{
		jobs, p.failuresChart(s, minutes),
		p.chart("How long a job waits", minutes, milliseconds,
			of("p50", "ready", func(s *history.Sample) uint32 { return s.WaitP50 }), of("p99", "leased", func(s *history.Sample) uint32 { return s.WaitP99 })),
		p.chart("How long a job runs", minutes, milliseconds,
			of("p50", "ready", func(s *history.Sample) uint32 { return s.RunP50 }), of("p99", "leased", func(s *history.Sample) uint32 { return s.RunP99 })),
		p.chart("Messages", minutes, wholeNumber,
			of("delayed", "delayed", func(s *history.Sample) uint32 { return s.Delayed }), of("ready", "ready", ready), of("dead", "dead", dead)),
		p.chart("Leased", minutes, wholeNumber, of("", "leased", func(s *history.Sample) uint32 { return s.Leased })),
	}
	return map[string]any{
		"Ranges": timeRanges, "Minutes": minutes, "From": s[0].Start.UnixMilli(),
		"Charts": charts, "Releases": p.Queue.markReleases(charts),
	}, nil
}
