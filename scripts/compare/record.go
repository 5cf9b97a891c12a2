package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// script is the command that users run.
const script = "scripts/compare/run.sh"

// record is the results file of a run. --from reads it, to finish the run or to write the documents again.
type record struct {
	path string

	Args     []string
	Machine  string
	Systems  []recordedSystem
	Complete bool

	// The results share these maps.
	Figures rounds
	Sizing  rounds
	Waiting map[string][]waitingFigure
	Budgets map[string][]budget
}

type recordedSystem struct{ Name, Title, Release string }

// openRecord returns a new record, or that of --from with the options of its run.
func openRecord(args []string, o *options) (*record, *options, error) {
	file := &record{path: o.from, Figures: rounds{}, Sizing: rounds{}, Waiting: map[string][]waitingFigure{}, Budgets: map[string][]budget{}}
	if o.from == "" {
		var err error
		file.Args = args
		file.path, err = filepath.Abs(filepath.Join(o.dir, time.Now().Format("compare-20060102-150405.json")))
		return file, o, err
	}
	text, err := os.ReadFile(o.from)
	if err != nil {
		return nil, nil, fmt.Errorf("--from: %w", err)
	}
	if err := json.Unmarshal(text, file); err != nil || len(file.Systems) == 0 {
		return nil, nil, fmt.Errorf("--from %s: want a results file of this program", o.from)
	}
	earlier, err := parseOptions(file.Args)
	if err != nil {
		return nil, nil, fmt.Errorf("--from %s: %w", o.from, err)
	}
	earlier.write, earlier.tree, earlier.dir = o.write, o.tree, o.dir
	return file, earlier, earlier.validate(nil)
}

// results returns the results so far. Their systems cannot be started.
func (file *record) results(o *options) *results {
	r := &results{shapes: shapesOf(o.shapes), figures: file.Figures, sizing: file.Sizing, waiting: file.Waiting, budgets: file.Budgets, save: func() {}}
	for _, s := range file.Systems {
		r.contenders = append(r.contenders, contender{name: s.Name, title: s.Title, release: s.Release, ours: ours(s.Name)})
	}
	return r
}

func (file *record) circumstances(o *options) circumstances {
	return circumstances{machine: file.Machine, command: strings.Join(append([]string{script}, file.Args...), " "), options: o}
}

// begin records the machine and the systems, and returns the systems. If the run continues with
// another machine or release, the record names both.
func (file *record) begin(m machine, built []contender) []contender {
	file.Machine = both(file.Machine, m.String())
	earlier := map[string]string{}
	for _, s := range file.Systems {
		earlier[s.Name] = s.Release
	}
	file.Systems = nil
	for i, c := range built {
		built[i].release = both(earlier[c.name], c.release)
		file.Systems = append(file.Systems, recordedSystem{c.name, c.title, built[i].release})
	}
	return built
}

func both(earlier, now string) string {
	switch {
	case earlier == "":
		return now
	case strings.HasSuffix(earlier, now):
		return earlier
	}
	return earlier + " and " + now
}

// save replaces the file. A full disk leaves the earlier content.
func (file *record) save() error {
	text, err := json.MarshalIndent(file, "", " ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(file.path+".new", text, 0o644); err != nil {
		return err
	}
	return os.Rename(file.path+".new", file.path)
}
