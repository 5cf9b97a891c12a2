package main

import (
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

// write writes the main rates into the README, and all measurements into the benchmark page.
func write(tree string, r *results, c circumstances) error {
	main := summary(r, c, shapesOf(list(mainShapes)))
	return errors.Join(
		replace(filepath.Join(tree, "README.md"), main),
		replace(filepath.Join(tree, "docs", "benchmarks.md"), measurements(r, c)),
	)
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
