package main

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

var rewrite = flag.Bool("rewrite", false, "write the generated pages of the manual from the code")

// byHand stands for a cell that the code does not know. The page keeps what it has there.
const byHand = "TODO"

// TestReference compares docs/reference.md and docs/metrics.md with the program. With -rewrite, it changes the pages instead.
func TestReference(t *testing.T) {
	p := readReference(t, "reference.md")
	p.writeCommands()
	p.writeFlags()
	p.writeSecrets()
	p.writeExitCodes()
	p.finish()

	p = readReference(t, "metrics.md")
	p.writeMetrics()
	p.finish()
}

// finish compares the written page with its file, or replaces the file.
func (p *referencePage) finish() {
	t, old := p.t, p.old
	for _, line := range p.lines {
		if slices.Contains(cellsOf(line), byHand) {
			t.Errorf("%s needs your words instead of %s:\n%s", p.path, byHand, line)
		}
	}
	switch {
	case slices.Equal(p.lines, old):
	case *rewrite:
		if err := os.WriteFile("../../"+p.path, []byte(strings.Join(p.lines, "\n")), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("%s differs from the program in these lines, or in their order:\n%s%sRun: go test ./cmd/fastqueue -run TestReference -rewrite",
			p.path, onlyIn("- ", old, p.lines), onlyIn("+ ", p.lines, old))
	}
}

// onlyIn lists the lines that the others do not have, or not as often.
func onlyIn(mark string, lines, others []string) string {
	count := map[string]int{}
	for _, line := range others {
		count[line]++
	}
	var list strings.Builder
	for _, line := range lines {
		if count[line]--; count[line] < 0 {
			list.WriteString(mark + line + "\n")
		}
	}
	return list.String()
}

// referencePage is a page of the manual while its tables are written.
type referencePage struct {
	t          *testing.T
	path       string // in the repository
	old, lines []string
}

func readReference(t *testing.T, name string) *referencePage {
	t.Helper()
	lines := strings.Split(fixture.RepositoryFile(t, "docs/"+name), "\n")
	return &referencePage{t, "docs/" + name, lines, slices.Clone(lines)}
}

// find returns the index of the first line with a prefix.
func (p *referencePage) find(prefix string) int {
	p.t.Helper()
	i := slices.IndexFunc(p.lines, func(line string) bool { return strings.HasPrefix(line, prefix) })
	if i < 0 {
		p.t.Fatalf("%s has no line that begins with %q", p.path, prefix)
	}
	return i
}

// table returns where the rows of the table under a heading are, without its header.
func (p *referencePage) table(heading string) (from, to int) {
	p.t.Helper()
	from = p.find(heading) + 1
	for ; from < len(p.lines) && cellsOf(p.lines[from]) == nil; from++ {
		if strings.HasPrefix(p.lines[from], "#") {
			p.t.Fatalf("%s has no table under %q", p.path, heading)
		}
	}
	for to = from; to < len(p.lines) && cellsOf(p.lines[to]) != nil; {
		to++
	}
	return from + 2, to
}

func (p *referencePage) rows(heading string) (rows [][]string) {
	p.t.Helper()
	from, to := p.table(heading)
	for _, line := range p.lines[from:to] {
		rows = append(rows, cellsOf(line))
	}
	return rows
}

// write replaces the rows of a table. A cell byHand comes from the old row with the same first cell.
func (p *referencePage) write(heading string, rows [][]string) {
	p.t.Helper()
	old := p.rows(heading)
	var lines []string
	for _, row := range rows {
		same := slices.IndexFunc(old, func(o []string) bool { return o[0] == row[0] && len(o) == len(row) })
		for i, cell := range row {
			if cell == byHand && same >= 0 {
				cell = old[same][i]
			}
			row[i] = strings.ReplaceAll(cell, "|", `\|`)
		}
		lines = append(lines, "| "+strings.Join(row, " | ")+" |")
	}
	from, to := p.table(heading)
	p.lines = slices.Replace(p.lines, from, to, lines...)
}

// cellsOf returns nil for a line that is not part of a table.
func cellsOf(line string) []string {
	if !strings.HasPrefix(line, "|") {
		return nil
	}
	cells := strings.Split(strings.TrimSuffix(strings.ReplaceAll(line[1:], `\|`, "\x00"), "|"), "|")
	for i, cell := range cells {
		cells[i] = strings.ReplaceAll(strings.TrimSpace(cell), "\x00", "|")
	}
	return cells
}

// backquoted writes a name or a value. An empty one stays empty.
func backquoted(text string) string {
	if text == "" {
		return ""
	}
	return "`" + text + "`"
}
