package main

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// This program replaces the text between these markers in the documents.
const (
	documentBegin = "<!-- compare: begin -->"
	documentEnd   = "<!-- compare: end -->"
)

// chartPath is the place of the chart in the repository.
const chartPath = "docs/images/comparison.svg"

// resourcesPath is the file for the longest table, and resourcesLink leads there from the benchmark page.
const (
	resourcesPath = "scripts/compare/resources.csv"
	resourcesLink = "[resources.csv](../scripts/compare/resources.csv) has the range of the rounds, CPU time, memory and disk writes of each load.\n"
)

// write draws the chart, shows it in the README, and writes all measurements into the benchmark page.
func write(tree string, r *results, c circumstances) error {
	page := writePages(tree, r, c)
	panels := chartPanels(r)
	if len(panels) == 0 {
		return page
	}
	return errors.Join(page,
		os.WriteFile(filepath.Join(tree, chartPath), []byte(chart(panels)), 0o644),
		replace(filepath.Join(tree, "README.md"), headline(panels, appHeadline(r), c)),
	)
}

// writePages writes the tables.
func writePages(tree string, r *results, c circumstances) error {
	var resources bytes.Buffer
	return errors.Join(
		replace(filepath.Join(tree, "docs", "benchmarks.md"), reportWith(r, c, resourcesLink)),
		csv.NewWriter(&resources).WriteAll(resourceTable(r).rows),
		os.WriteFile(filepath.Join(tree, resourcesPath), resources.Bytes(), 0o644),
	)
}

// headline returns the chart and how it was measured, as Markdown.
func headline(panels []panel, app string, c circumstances) string {
	return fmt.Sprintf("![%s](%s)\n\n%sMedians of %d rounds from `%s`, with all nodes and clients on one machine: %s.\n",
		describe(panels), chartPath, app, c.options.rounds, c.command, c.machine)
}

// replace replaces the text between the markers of a file.
func replace(path, text string) error {
	document, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	changed, err := between(string(document), text)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return os.WriteFile(path, []byte(changed), 0o644)
}

// between replaces the text between the markers.
func between(document, text string) (string, error) {
	before, rest, begun := strings.Cut(document, documentBegin)
	_, after, ended := strings.Cut(rest, documentEnd)
	if !begun || !ended {
		return "", fmt.Errorf("%s must be followed by %s", documentBegin, documentEnd)
	}
	return before + documentBegin + "\n\n" + strings.TrimSpace(text) + "\n\n" + documentEnd + after, nil
}
