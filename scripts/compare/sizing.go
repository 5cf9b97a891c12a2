package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"
)

const (
	sizingRounds   = 3                     // at most
	sizingAttempts = 3                     // of a measurement during which the leader changes
	zoneRoundTrip  = 2 * time.Millisecond  // as between the zones of a cloud region
	slowRoundTrip  = 20 * time.Millisecond // to a slow follower
)

// layout is a cluster of FastQueue for --sizing.
type layout struct {
	title     string
	nodes     int
	roundTrip time.Duration // between the nodes; clients have none
	shapes    []string
	oneSlow   bool // only the requests to one follower have the round trip
}

func layouts() []layout {
	return []layout{
		{"3 nodes", 3, 0, []string{jobs512, jobsPaced}, false},
		{"5 nodes", 5, 0, []string{jobs512, jobsPaced}, false},
		{"3 nodes, 2 ms apart", 3, zoneRoundTrip, []string{jobs512, jobsOne, jobsPaced}, false},
		{"3 nodes, one 20 ms away", 3, slowRoundTrip, []string{jobsPaced}, true},
	}
}

// measureSizing measures the layouts in turn, with the first log store of --systems.
func (r *results) measureSizing(ctx context.Context, o *options, work string, progress io.Writer) error {
	if !o.sizing || len(r.ours()) == 0 {
		return nil
	}
	count := sizingRounds
	if o.rounds > 0 {
		count = min(count, o.rounds)
	}
	for round := range count {
		for _, l := range layouts() {
			if err := r.measureLayout(ctx, o, l, work, round, progress); err != nil {
				return fmt.Errorf("%s: %w", l.title, err)
			}
		}
	}
	return nil
}

func (r *results) measureLayout(ctx context.Context, o *options, l layout, work string, round int, progress io.Writer) error {
	shapes := r.sizing.missing(l.title, shapesOf(l.shapes), round)
	if len(shapes) == 0 {
		return nil
	}
	usual := r.ours()[0].system.(*fastQueue)
	f := &fastQueue{ports: usual.ports, program: usual.program, logStore: usual.logStore, size: l.nodes, roundTrip: l.roundTrip, oneSlow: l.oneSlow}
	c := contender{title: l.title, system: f}
	return running(ctx, c, filepath.Join(work, "sizing"), func() error {
		for _, s := range shapes {
			term := func() (uint64, error) {
				now, err := adminOf(f.admin).ClusterNow(ctx)
				return now.Term, err
			}
			measured, err := inOneTerm(term, func() (figure, error) { return r.measureWithRoundTrip(ctx, o, c, s) })
			if err != nil {
				return fmt.Errorf("%s: %w", s.title, err)
			}
			show(progress, fmt.Sprint("sizing ", round+1), c, s, measured)
			r.sizing.add(l.title, s.name, measured)
		}
		return nil
	})
}

// inOneTerm repeats a measurement until Raft's term is the same before and after it, so that one
// node has led all the time. Failed calls of all attempts count.
func inOneTerm(term func() (uint64, error), measure func() (figure, error)) (figure, error) {
	var attempts []figure
	for range sizingAttempts {
		before, err := term()
		if err != nil {
			return figure{}, err
		}
		f, err := measure()
		if err != nil {
			return figure{}, err
		}
		after, err := term()
		if attempts = append(attempts, f); err != nil || after == before {
			all := medianFigure(attempts)
			f.Failed, f.Failure, f.Elections = all.Failed, all.Failure, len(attempts)-1
			return f, err
		}
	}
	return figure{}, fmt.Errorf("the leader changed during each of %d attempts", sizingAttempts)
}

// measureWithRoundTrip measures a shape, and at the same time the round trip through the proxy, if there is one.
func (r *results) measureWithRoundTrip(ctx context.Context, o *options, c contender, s shape) (f figure, err error) {
	measure := func() { f, err = r.measureOnce(ctx, o, c, s, "", io.Discard) }
	var proxy *delayProxy
	if d, ok := c.system.(delayable); ok {
		proxy = d.currentProxy()
	}
	if proxy == nil {
		measure()
		return f, err
	}
	roundTrip, failed := roundTripDuring(proxy.echo, measure)
	f.RoundTrip = roundTrip
	return f, errors.Join(err, failed)
}

// sizingTable compares each layout with the first one. A load that the first one has not run keeps its own figures.
func sizingTable(r *results) *table {
	t := &table{text: 2}
	first := layouts()[0].title
	t.add("× "+first, "", "round trip", "rate", "p50", "p99", "CPU µs/job: leader", "follower", "elections", "failed")
	for _, l := range layouts() {
		for _, s := range shapesOf(l.shapes) {
			measured := r.sizing[l.title][s.name]
			if len(measured) == 0 {
				continue
			}
			f, roundTrip := medianFigure(measured), ""
			if f.RoundTrip > 0 {
				roundTrip = milliseconds(f.RoundTrip)
			}
			rate, p50, p99 := thousands(f.Rate)+"/s", milliseconds(f.P50), milliseconds(f.P99)
			if rounds := r.sizing[first][s.name]; len(rounds) > 0 {
				base := medianFigure(rounds)
				rate, p50, p99 = multiple(f.Rate, base.Rate), multiple(f.P50, base.P50), multiple(f.P99, base.P99)
			}
			if !s.hasRate() {
				rate = ""
			}
			// Seconds for a million jobs are microseconds for one.
			t.add(l.title, s.title, roundTrip, rate, p50, p99,
				thousands(f.LeaderCPU.Seconds()), thousands(f.FollowerCPU.Seconds()), fmt.Sprint(f.Elections), fmt.Sprint(f.Failed))
		}
	}
	return t.withoutZeros("elections", "failed")
}
