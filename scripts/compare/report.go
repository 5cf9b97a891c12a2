package main

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
)

// circumstances describe a run.
type circumstances struct {
	machine string
	command string
	options *options
}

// summary returns a table with the rates, and how it was measured.
func summary(r *results, c circumstances) string {
	return fmt.Sprintf(`%s
In parentheses: the rate of FastQueue divided by that of the other system. The numbers are medians; rounds: %d, each %s.

`+"`%s`"+` on %s.
%s.
`, rateTable(r), c.options.rounds, c.options.duration, c.command, c.machine, releases(r))
}

// commitSuffix follows the version of FastQueue. Only the file with the results keeps it.
var commitSuffix = regexp.MustCompile(`\+\S+`)

func releases(r *results) string {
	var each []string
	for _, c := range r.contenders {
		each = append(each, c.title+" "+commitSuffix.ReplaceAllString(c.release, ""))
	}
	return strings.Join(each, "; ")
}

// measurements returns all results as Markdown. Each figure is in one table: where another run repeats a load, its
// table has ratios to the base of that run.
func measurements(r *results, c circumstances) string {
	return reportWith(r, c, resourceTable(r).String())
}

// reportWith is like measurements, with the given text as the section about resources.
func reportWith(r *results, c circumstances, resources string) string {
	var b strings.Builder
	b.WriteString(summary(r, c))
	section(&b, "With the queues of an App", countedTable(r))
	section(&b, "2,000 idle workers", idleTable(r))
	section(&b, "While keys expire and results are trimmed", expiringTable(r, c.options))
	section(&b, "Latency", latencyTable(r))
	if resources != "" {
		b.WriteString("\n### Spread and resources\n\n" + resources)
	}
	section(&b, "CPU time of FastQueue by layer", budgetTable(r))
	section(&b, "Jobs with ready messages, 512 at a time", waitingTable(r))
	section(&b, "How far one cluster goes", sizingTable(r))
	section(&b, "Compared with the base", baseTable(r))
	return b.String()
}

// section writes a heading and a table, unless the table is empty.
func section(b *strings.Builder, heading string, t *table) {
	if text := t.String(); text != "" {
		fmt.Fprintf(b, "\n### %s\n\n%s", heading, text)
	}
}

// rateTable shows the rate of each system, and how many times faster FastQueue is.
func rateTable(r *results) *table {
	t := &table{text: 1}
	head := []string{"messages per second"}
	for _, c := range r.contenders {
		head = append(head, c.title)
	}
	t.add(head...)
	ours := r.ours()
	for _, s := range r.shapes {
		if !s.hasRate() || s.count > 0 || len(r.figures) == 0 {
			continue
		}
		row := []string{s.title}
		for _, c := range r.contenders {
			f, measured := r.figure(s.name, c.name)
			cell := map[bool]string{true: thousands(f.Rate), false: ""}[measured]
			if len(ours) > 0 && c.name != ours[0].name && f.Rate > 0 {
				if our, ok := r.figure(s.name, ours[0].name); ok {
					cell += fmt.Sprintf(" (%.1f×)", our.Rate/f.Rate)
				}
			}
			row = append(row, cell)
		}
		t.add(row...)
	}
	return t
}

func latencyTable(r *results) *table {
	t := &table{text: 1}
	head := []string{"p50 / p99"}
	for _, c := range r.contenders {
		head = append(head, c.title)
	}
	t.add(head...)
	for _, s := range r.shapes {
		row := make([]string, len(head))
		for i, c := range r.contenders {
			if f, measured := r.figure(s.name, c.name); measured && s.library == "" {
				row[0], row[i+1] = s.title, milliseconds(f.P50)+" / "+milliseconds(f.P99)
			}
		}
		if row[0] != "" {
			t.add(row...)
		}
	}
	return t
}

// resourceTable shows what the tables of rates and latencies leave out.
func resourceTable(r *results) *table {
	t := &table{text: 2}
	t.add("", "", "lowest-highest messages/s", "p99.9", "CPU s/million: servers", "client", "RssAnon MB", "VmHWM MB", "bytes written/message", "log entries/message", "failed")
	for _, s := range r.shapes {
		title := s.title
		for _, c := range r.contenders {
			rounds := r.figures[c.name][s.name]
			if len(rounds) == 0 {
				continue
			}
			rates := ""
			if lowest, highest := spread(rounds); s.hasRate() {
				rates = thousands(lowest) + "-" + thousands(highest)
			}
			f, entries := medianFigure(rounds), ""
			if f.Entries > 0 {
				entries = fmt.Sprintf("%.3f", f.Entries)
			}
			p999 := ""
			if s.library == "" {
				p999 = milliseconds(f.P999)
			}
			t.add(title, c.title, rates, p999, fmt.Sprintf("%.1f", f.ServerCPU.Seconds()),
				fmt.Sprintf("%.1f", f.ClientCPU.Seconds()), megabytes(f.Anonymous), megabytes(f.Resident), thousands(f.Written),
				entries, fmt.Sprint(f.Failed))
			title = ""
		}
	}
	return t.withoutZeros("failed")
}

// waitingTable compares long queues with the empty one that took turns with them, which is the first figure.
func waitingTable(r *results) *table {
	t := &table{text: 1}
	t.add("× an empty queue", "ready", "pause s", "rate", "p50", "p99", "p99.9", "CPU: servers", "client", "bytes written",
		"RssAnon MB", "VmHWM MB", "RssAnon MB during sends", "restart s", "failed")
	for _, c := range r.contenders {
		for _, w := range r.waiting[c.name] {
			if w.Waiting == 0 {
				continue
			}
			empty, rested, restart := r.waiting[c.name][0], "none", ""
			if w.Rested > 0 {
				rested = fmt.Sprintf("%.0f", w.Rested.Seconds())
			}
			if w.Restart > 0 {
				restart = fmt.Sprintf("%.1f", w.Restart.Seconds())
			}
			t.add(c.title, thousands(float64(w.Waiting)), rested, multiple(w.Rate, empty.Rate), multiple(w.P50, empty.P50),
				multiple(w.P99, empty.P99), multiple(w.P999, empty.P999), multiple(w.ServerCPU, empty.ServerCPU),
				multiple(w.ClientCPU, empty.ClientCPU), multiple(w.Written, empty.Written), megabytes(w.Anonymous),
				megabytes(w.Resident), megabytes(w.Filling), restart, fmt.Sprint(w.Failed+empty.Failed))
		}
	}
	return t.withoutZeros("failed")
}

// multiple formats the ratio of a value to its base.
func multiple[T ~int64 | ~float64](value, base T) string {
	switch {
	case base == 0:
		return ""
	case value < base:
		return fmt.Sprintf("%.2f×", float64(value)/float64(base))
	}
	return fmt.Sprintf("%.1f×", float64(value)/float64(base))
}

// ours returns the measured log stores of FastQueue.
func (r *results) ours() []contender {
	return slices.DeleteFunc(slices.Clone(r.contenders), func(c contender) bool { return !c.ours })
}

// spread returns the lowest and the highest rate.
func spread(rounds []figure) (lowest, highest float64) {
	lowest = math.Inf(1)
	for _, f := range rounds {
		lowest, highest = min(lowest, f.Rate), max(highest, f.Rate)
	}
	return lowest, highest
}

// thousands formats a number with commas and without decimals.
func thousands(v float64) string {
	digits := fmt.Sprintf("%.0f", v)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

func megabytes(bytes int64) string { return thousands(float64(bytes) / 1e6) }
