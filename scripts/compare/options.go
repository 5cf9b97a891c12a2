package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// options contains the values of the flags.
type options struct {
	rounds   int
	duration time.Duration
	scale    float64 // of the shapes with a count
	systems  []string
	shapes   []string
	waiting  []int
	singles  bool   // fill the queue with single sends
	groups   int    // of the messages that wait
	profiles string // directory, or empty
	sizing   bool
	from     string // file with the results of an earlier run, or empty
	write    bool
	json     bool
	dir      string
	tree     string
	base     string // another commit or source directory of FastQueue, or empty

	program, baseProgram                        string // prebuilt nodes, or empty
	expiringDuration, keyWindow, memoryDuration time.Duration
}

// tenMillion is the number of ready messages in the whole comparison.
const tenMillion = 10_000_000

// warmUpShare is the duration of a measurement divided by that of its warm-up.
const warmUpShare = 8

func (o *options) warmUp() time.Duration { return o.duration / warmUpShare }

// systemNames returns all systems in the order of the report.
func systemNames() []string {
	return []string{fastQueueWAL, fastQueueBolt, natsAlways, natsDefault, rabbitQuorum}
}

// parseOptions parses the command line.
func parseOptions(args []string) (*options, error) {
	var o options
	var systems, chosen, waiting string
	f := flag.NewFlagSet("compare", flag.ContinueOnError)
	f.IntVar(&o.rounds, "rounds", 5, "number of rounds; 0 runs only --waiting, --sizing and --profiles")
	f.DurationVar(&o.duration, "duration", 3*time.Second, "duration of each measurement, without its warm-up")
	f.StringVar(&systems, "systems", strings.Join([]string{fastQueueWAL, natsAlways, natsDefault, rabbitQuorum}, ","), "systems to measure: some of "+strings.Join(systemNames(), ","))
	f.StringVar(&chosen, "shapes", strings.Join(documentedShapes(), ","), "loads to measure: all, zones, producers, features, or some of "+strings.Join(shapeNames(), ","))
	f.StringVar(&waiting, "waiting", "", "also measure jobs of FastQueue with this many ready messages, for example 1000000,10000000; needs tens of GB of disk space")
	f.BoolVar(&o.singles, "waiting-singles", false, "send the messages of --waiting one by one from 1,600 callers, and not in batches")
	f.IntVar(&o.groups, "waiting-groups", 0, "spread the messages and jobs of --waiting over this many groups, for example 1000")
	f.StringVar(&o.profiles, "profiles", "", "absolute path of a directory for CPU profiles of FastQueue's nodes and client, from an extra run of each of --shapes and --waiting")
	f.BoolVar(&o.sizing, "sizing", false, "also measure FastQueue with five nodes, and with a round trip of 2 ms between the nodes")
	f.StringVar(&o.from, "from", "", "absolute path of the results file of an earlier run; uses its flags, and measures only what it lacks")
	f.BoolVar(&o.write, "write", false, "write the results to README.md, docs/benchmarks.md, "+resourcesPath+" and "+chartPath)
	f.BoolVar(&o.json, "json", false, "print only the figures of the rounds, as JSON")
	f.StringVar(&o.dir, "dir", os.TempDir(), "directory for the servers' files and the results file; must be on a disk")
	f.StringVar(&o.tree, "tree", "../..", "directory of the FastQueue repository")
	f.StringVar(&o.base, "base", "", "also measure this commit of FastQueue, or the source directory with this absolute path, in each round")
	f.StringVar(&o.program, "program", "", "absolute path of a fastqueue program to run instead of building the nodes of --tree")
	f.StringVar(&o.baseProgram, "base-program", "", "absolute path of a fastqueue program for the base; without --base, both sides use the same libraries")
	f.DurationVar(&o.expiringDuration, "expiring-duration", 3*time.Minute, "duration of "+jobsExpiring+"; at least 10s more than --key-window")
	f.DurationVar(&o.keyWindow, "key-window", 20*time.Second, "deduplication window of "+jobsExpiring+", in whole seconds")
	f.DurationVar(&o.memoryDuration, "memory-duration", 30*time.Second, "duration of "+jobsMemory+", of which the first third is the warm-up")
	f.Float64Var(&o.scale, "scale", 1, "factor for the counts of the app loads, once and workers, from 0.001 to 1, for a smoke test")
	if err := f.Parse(args); err != nil {
		return nil, err
	}
	var given []string
	f.Visit(func(set *flag.Flag) { given = append(given, set.Name) })
	if o.rounds > 0 && !otherThan(given, "write", "tree", "dir", "rounds", "duration", "expiring-duration", "key-window", "memory-duration", "scale") { // the whole comparison
		waiting, o.sizing = strconv.Itoa(tenMillion), true
		chosen = strings.Join([]string{chosen, "zones", "producers", jobsMemory, jobsExpiring, appJobs, appLabels, appMedium, appRunning, onceJobs, manyWorkers}, ",")
	}
	if o.from != "" && otherThan(given, "from", "write", "tree", "dir") {
		return nil, errors.New("--from uses the flags of its file: give only --write, --tree or --dir with it")
	}
	o.systems, o.shapes = list(systems), expandGroups(list(chosen))
	for _, n := range list(waiting) {
		messages, err := strconv.Atoi(n)
		if err != nil || messages < 1 || len(o.waiting) > 0 && messages <= o.waiting[len(o.waiting)-1] {
			return nil, fmt.Errorf("--waiting %s: want increasing numbers of messages", waiting)
		}
		o.waiting = append(o.waiting, messages)
	}
	return &o, o.validate(f.Args())
}

// otherThan reports whether any other flag than these was given.
func otherThan(given []string, these ...string) bool {
	return slices.ContainsFunc(given, func(name string) bool { return !slices.Contains(these, name) })
}

func (o *options) validate(rest []string) error {
	switch {
	case len(rest) > 0:
		return fmt.Errorf("unknown argument %q", rest[0])
	case o.rounds < 0 || o.rounds == 0 && len(o.waiting) == 0 && !o.sizing && o.profiles == "":
		return fmt.Errorf("--rounds %d: want at least 1, or 0 with --waiting, --sizing or --profiles", o.rounds)
	case o.groups < 0:
		return fmt.Errorf("--waiting-groups %d: want 0 or more", o.groups)
	case (o.singles || o.groups > 0) && len(o.waiting) == 0:
		return errors.New("--waiting-singles and --waiting-groups need --waiting")
	case o.profiles != "" && !filepath.IsAbs(o.profiles): // run.sh changes the directory
		return fmt.Errorf("--profiles %s: want an absolute path", o.profiles)
	case o.from != "" && !filepath.IsAbs(o.from):
		return fmt.Errorf("--from %s: want an absolute path", o.from)
	case o.program != "" && !filepath.IsAbs(o.program):
		return fmt.Errorf("--program %s: want an absolute path", o.program)
	case o.baseProgram != "" && !filepath.IsAbs(o.baseProgram):
		return fmt.Errorf("--base-program %s: want an absolute path", o.baseProgram)
	case o.keyWindow <= 0 || o.keyWindow%time.Second != 0:
		return fmt.Errorf("--key-window %s: want whole seconds, at least 1s", o.keyWindow)
	case o.expiringDuration < o.keyWindow+worstSeconds*time.Second:
		return fmt.Errorf("--expiring-duration %s: want at least %ds more than --key-window %s", o.expiringDuration, worstSeconds, o.keyWindow)
	case o.memoryDuration <= 0:
		return fmt.Errorf("--memory-duration %s: want more than 0", o.memoryDuration)
	case !(o.scale >= 0.001 && o.scale <= 1):
		return fmt.Errorf("--scale %g: want 0.001 to 1", o.scale)
	case o.write && o.scale != 1:
		return fmt.Errorf("--write needs the full counts: measure without --scale %g", o.scale)
	case o.duration <= 0:
		return fmt.Errorf("--duration %s: want more than 0", o.duration)
	}
	for _, name := range o.systems {
		if !slices.Contains(systemNames(), name) {
			return fmt.Errorf("--systems %s: want some of %s", name, strings.Join(systemNames(), ","))
		}
	}
	for _, name := range o.shapes {
		if !slices.Contains(shapeNames(), name) {
			return fmt.Errorf("--shapes %s: want some of %s", name, strings.Join(shapeNames(), ","))
		}
	}
	return nil
}

func (o *options) hasBase() bool { return o.base != "" || o.baseProgram != "" }

// expandGroups replaces "all", "zones", "producers" and "features" by the names of their shapes.
func expandGroups(chosen []string) (names []string) {
	for _, choice := range chosen {
		if !slices.Contains([]string{"all", "zones", "producers", "features"}, choice) {
			names = append(names, choice)
			continue
		}
		for _, name := range shapeNames() {
			if choice == "all" || strings.HasPrefix(name, choice) {
				names = append(names, name)
			}
		}
	}
	return names
}

// shapesOf returns the shapes with these names.
func shapesOf(names []string) []shape {
	return slices.DeleteFunc(shapes(), func(s shape) bool { return !slices.Contains(names, s.name) })
}

func shapeNames() []string {
	var names []string
	for _, s := range shapes() {
		names = append(names, s.name)
	}
	return names
}

// list splits a string at commas. An empty string has no items.
func list(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool { return r == ',' || r == ' ' })
}
