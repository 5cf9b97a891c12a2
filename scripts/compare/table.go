package main

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// table is a Markdown table that is also readable in a terminal. The first row is the header.
type table struct {
	rows [][]string
	text int // number of text columns; the others contain numbers
}

func (t *table) add(cells ...string) { t.rows = append(t.rows, cells) }

// withoutZeros removes the columns with these headers if all their cells are 0.
func (t *table) withoutZeros(headers ...string) *table {
	for _, header := range headers {
		column := slices.Index(t.rows[0], header)
		if slices.ContainsFunc(t.rows[1:], func(row []string) bool { return row[column] != "0" }) {
			continue
		}
		for i, row := range t.rows {
			t.rows[i] = slices.Delete(row, column, column+1)
		}
	}
	return t
}

func (t *table) String() string {
	if len(t.rows) < 2 {
		return ""
	}
	widths := make([]int, len(t.rows[0]))
	for _, row := range t.rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell), len("---"))
		}
	}
	var b strings.Builder
	for n, row := range t.rows {
		for i, cell := range row {
			space := strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell))
			if i < t.text {
				b.WriteString("| " + cell + space + " ")
			} else {
				b.WriteString("| " + space + cell + " ")
			}
		}
		b.WriteString("|\n")
		if n == 0 {
			t.writeRule(&b, widths)
		}
	}
	return b.String()
}

func (t *table) writeRule(b *strings.Builder, widths []int) {
	for i, width := range widths {
		if i < t.text {
			b.WriteString("| " + strings.Repeat("-", width) + " ")
		} else {
			b.WriteString("| " + strings.Repeat("-", width-1) + ": ")
		}
	}
	b.WriteString("|\n")
}
