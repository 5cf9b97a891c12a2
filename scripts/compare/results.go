package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

// results contains all measurements.
type results struct {
	disk       *disk
	contenders []contender // in the order of --systems
	shapes     []shape
	figures    rounds // by system
	sizing     rounds // by the title of a layout
	waiting    map[string][]waitingFigure
	budgets    map[string][]budget // by the name of the FastQueue system
	save       func()              // writes all results so far to a file
}

// rounds has a figure for each round, by system and shape.
type rounds map[string]map[string][]figure

func (r rounds) add(system, shape string, f figure) {
	if r[system] == nil {
		r[system] = map[string][]figure{}
	}
	r[system][shape] = append(r[system][shape], f)
}

// missing returns the shapes that lack a figure for a round, counted from 0.
func (r rounds) missing(system string, shapes []shape, round int) []shape {
	return slices.DeleteFunc(slices.Clone(shapes), func(s shape) bool { return len(r[system][s.name]) > round })
}

// measureRounds measures each system with each shape in each round, unless the results have that figure.
func (r *results) measureRounds(ctx context.Context, o *options, work string, progress io.Writer) error {
	for round := range o.rounds {
		for i := range r.contenders {
			c := r.contenders[(round+i)%len(r.contenders)]
			err := r.measureTurn(ctx, o, c, work, round, progress)
			if err != nil && !c.isFastQueue() && ctx.Err() == nil { // only other systems get a second attempt
				fmt.Fprintf(progress, "%s FAILED and starts again: %v\n", c.title, err)
				err = r.measureTurn(ctx, o, c, work, round, progress)
			}
			r.save()
			if err != nil {
				return fmt.Errorf("%s: %w", c.title, err)
			}
		}
	}
	return nil
}

// measureTurn measures the shapes that a system lacks in a round.
func (r *results) measureTurn(ctx context.Context, o *options, c contender, work string, round int, progress io.Writer) error {
	when := "round " + strconv.Itoa(round+1)
	missing := slices.DeleteFunc(r.figures.missing(c.name, r.shapes, round), func(s shape) bool { return !c.supports(s) })
	for _, shapes := range byCluster(missing) {
		if err := r.measureCluster(ctx, o, c, shapes, work, when, progress); err != nil {
			return err
		}
	}
	return nil
}

// measureCluster starts a system and measures shapes that can share its nodes.
func (r *results) measureCluster(ctx context.Context, o *options, c contender, shapes []shape, work, when string, progress io.Writer) error {
	if c.base != nil && shapes[0].library == "" {
		return r.measureBase(ctx, o, c, shapes, work, when, progress)
	}
	return runningFor(ctx, c, shapes[0], filepath.Join(work, c.name), func() error {
		for _, s := range shapes {
			f, err := r.measureWithRoundTrip(ctx, o, c, s)
			if err != nil {
				return err
			}
			show(progress, when, c, s, f)
			r.figures.add(c.name, s.name, f)
		}
		return nil
	})
}

// measureOnce measures one shape with a new queue.
func (r *results) measureOnce(ctx context.Context, o *options, c contender, s shape, when string, progress io.Writer) (figure, error) {
	l := newLoad(o, c.system, r.disk, s)
	leader, err := c.system.newQueue(ctx, l.shape)
	if err != nil {
		return figure{}, err
	}
	l.leader = leader
	f, err := l.measure(ctx)
	if err != nil {
		return figure{}, fmt.Errorf("%s: %w", s.title, err)
	}
	show(progress, when, c, s, f)
	return f, nil
}

// show prints the result of one measurement.
func show(progress io.Writer, when string, c contender, s shape, f figure) {
	fmt.Fprintf(progress, "%s %s, %s, %s: %.0f/s, %s MB", time.Now().Format(time.TimeOnly), when, c.title, s.title, f.Rate, megabytes(f.Anonymous))
	if s.library == "" {
		fmt.Fprintf(progress, ", p50 %s, p99 %s", milliseconds(f.P50), milliseconds(f.P99))
	}
	if s.name == jobsExpiring {
		fmt.Fprintf(progress, ", worst 10 s %.0f/s", f.WorstRate)
	}
	if s.count > 0 {
		fmt.Fprintf(progress, ", nodes %.0f µs/job, state %s MB", f.ServerCPU.Seconds(), megabytes(f.State))
	}
	if f.RoundTrip > 0 {
		fmt.Fprintf(progress, ", round trip %s", milliseconds(f.RoundTrip))
	}
	if f.Failed > 0 {
		fmt.Fprintf(progress, ", %d FAILED: %s", f.Failed, f.Failure)
	}
	fmt.Fprintln(progress)
}

// running starts a system, calls do, stops the system and deletes its files.
func running(ctx context.Context, c contender, dir string, do func() error) (err error) {
	defer func() {
		c.system.stop()
		if e := os.RemoveAll(dir); err == nil {
			err = e
		}
	}()
	if err := c.system.start(ctx, dir); err != nil {
		return err
	}
	return do()
}

// failed returns the number of failed FastQueue operations.
func (r *results) failed() (n int) {
	for system, shapes := range r.figures {
		for _, rounds := range shapes {
			if ours(system) {
				n += medianFigure(rounds).Failed
			}
		}
	}
	for _, shapes := range r.sizing {
		for _, rounds := range shapes {
			n += medianFigure(rounds).Failed
		}
	}
	for system, waiting := range r.waiting {
		for _, w := range waiting {
			if ours(system) {
				n += w.Failed
			}
		}
	}
	return n
}

func ours(system string) bool { return system == fastQueueWAL || system == fastQueueBolt }

// figure returns the median results of one system with one shape, if they exist.
func (r *results) figure(shape, system string) (figure, bool) {
	rounds := r.figures[system][shape]
	return medianFigure(rounds), len(rounds) > 0
}

// milliseconds formats a duration with three significant digits.
func milliseconds(d time.Duration) string {
	ms := float64(d) / float64(time.Millisecond)
	switch {
	case ms >= 100:
		return fmt.Sprintf("%.0f ms", ms)
	case ms >= 10:
		return fmt.Sprintf("%.1f ms", ms)
	default:
		return fmt.Sprintf("%.2f ms", ms)
	}
}
