package main

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func (p *referencePage) writeExitCodes() {
	var rows [][]string
	for _, m := range cli.ExitMeanings() {
		rows = append(rows, []string{backquoted(strconv.Itoa(m.Code)), m.Meaning})
	}
	p.write("## Exit codes", rows)
}

const labelsHeading = "## Values of labels"

// writeMetrics leaves each metric in its table and place. A new one follows the metric with the most similar name.
func (p *referencePage) writeMetrics() {
	known := families(p.t)
	maps.DeleteFunc(known, func(_ string, f family) bool { return strings.Contains(strings.ToLower(f.help), "deprecated") })
	var order []string
	headingOf, tables := map[string]string{}, map[string][][]string{}
	for _, heading := range p.lines[:p.find(labelsHeading)] {
		if !strings.HasPrefix(heading, "## ") {
			continue
		}
		tables[heading] = nil
		for _, row := range p.rows(heading) {
			name := strings.Trim(row[0], "`")
			if _, ok := known[name]; ok && headingOf[name] == "" {
				order, headingOf[name] = append(order, name), heading
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(known)) {
		if headingOf[name] == "" {
			similar := slices.MaxFunc(order, func(a, b string) int { return sharedBytes(a, name) - sharedBytes(b, name) })
			order, headingOf[name] = slices.Insert(order, slices.Index(order, similar)+1, name), headingOf[similar]
		}
	}
	for _, name := range order {
		kind := byHand // the description of a metric does not say whether it is a gauge or a histogram
		if strings.HasSuffix(name, "_total") {
			kind = "counter"
		}
		tables[headingOf[name]] = append(tables[headingOf[name]], []string{backquoted(name), kind, known[name].labels, known[name].help})
	}
	for heading, rows := range tables {
		p.write(heading, rows)
		for _, row := range p.rows(heading) {
			if !strings.HasSuffix(row[0], "_total`") && !slices.Contains([]string{"gauge", "histogram", byHand}, row[1]) {
				p.t.Errorf("docs/metrics.md calls %s a %s", row[0], row[1])
			}
		}
	}
	p.checkLabels(known)
}

// sharedBytes returns the length of the common beginning of two names.
func sharedBytes(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// checkLabels reads first cells such as "`state`" and "`reason` of `fastqueue_http_rejected_total`".
func (p *referencePage) checkLabels(known map[string]family) {
	for _, row := range p.rows(labelsHeading) {
		label, metric, _ := strings.Cut(strings.ReplaceAll(row[0], "`", ""), " of ")
		found := false
		for name, f := range known {
			found = found || (metric == "" || metric == name) && slices.Contains(strings.Split(f.labels, ", "), label)
		}
		if !found {
			p.t.Errorf("docs/metrics.md has values for the label %s, which does not exist", row[0])
		}
	}
}
