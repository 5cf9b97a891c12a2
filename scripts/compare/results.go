package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// results contains all measurements.
type results struct {
	disk       *disk
	contenders []contender // in the order of --systems
	shapes     []shape
	figures    map[string]map[string][]figure // by system and shape, one for each round
	waiting    map[string][]waitingFigure
	budgets    map[string]budget // by the name of the FastQueue system
}

// measureRounds measures each system with each shape in each round.
func (r *results) measureRounds(ctx context.Context, o *options, work string, progress io.Writer) error {
	for round := range o.rounds {
		for i := range r.contenders {
			c := r.contenders[(round+i)%len(r.contenders)]
			when := "round " + strconv.Itoa(round+1)
			var err error
			if c.base != nil {
				err = r.measureBase(ctx, o, c, work, when, progress)
			} else {
				err = running(ctx, c, filepath.Join(work, c.name), func() error { return r.measure(ctx, o, c, when, progress) })
			}
			if err != nil {
				return fmt.Errorf("%s: %w", c.title, err)
			}
		}
	}
	return nil
}

// measure measures a running system.
func (r *results) measure(ctx context.Context, o *options, c contender, when string, progress io.Writer) error {
	for _, s := range r.shapes {
		if s.oursOnly && !c.ours {
			continue
		}
		f, err := r.measureOnce(ctx, o, c, s, when, progress)
		if err != nil {
			return err
		}
		r.add(c.name, s.name, f)
	}
	return nil
}

func (r *results) add(system, shape string, f figure) {
	if r.figures[system] == nil {
		r.figures[system] = map[string][]figure{}
	}
	r.figures[system][shape] = append(r.figures[system][shape], f)
}

// measureOnce measures one shape with a new queue.
func (r *results) measureOnce(ctx context.Context, o *options, c contender, s shape, when string, progress io.Writer) (figure, error) {
	leader, err := c.system.newQueue(ctx, s)
	if err != nil {
		return figure{}, err
	}
	l := &load{system: c.system, disk: r.disk, leader: leader, shape: s, warmUp: o.warmUp(), duration: o.duration}
	f, err := l.measure(ctx)
	if err != nil {
		return figure{}, fmt.Errorf("%s: %w", s.title, err)
	}
	show(progress, when, c, s, f)
	return f, nil
}

// show prints the result of one measurement.
func show(progress io.Writer, when string, c contender, s shape, f figure) {
	fmt.Fprintf(progress, "%s, %s, %s: %.0f/s, p50 %s, p99 %s", when, c.title, s.title, f.Rate, milliseconds(f.P50), milliseconds(f.P99))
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
