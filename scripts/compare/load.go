package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// patience is the additional time for connecting and the last responses.
	patience = 2 * time.Minute
	// dialers is the number of parallel connection attempts.
	dialers = 16
	// silence is the pause before each burst.
	silence = time.Second
	// javaWarmUp is the time that the JVM gets to compile the producer.
	javaWarmUp = 30 * time.Second
)

// load runs a shape against one system. Calls during the warm-up do not count.
type load struct {
	system           system
	disk             *disk
	leader           int // node that leads the queue
	shape            shape
	warmUp, duration time.Duration
	started          func(stamp) // called by the workers of a shape with a pace
	finished         chan error  // has an item for each message that a worker has finished, and for each error
	timeline         timeline    // empty unless the worst seconds are reported
}

// newLoad applies the flags to a shape.
func newLoad(o *options, system system, disk *disk, s shape) *load {
	l := &load{system: system, disk: disk, shape: s, warmUp: o.warmUp(), duration: o.duration}
	switch {
	case s.name == jobsExpiring:
		l.duration, l.shape.keyWindow = o.expiringDuration, o.keyWindow
		l.timeline = make(timeline, l.duration/time.Second)
	case s.name == jobsMemory:
		l.warmUp = o.memoryDuration / 3
		l.duration = o.memoryDuration - l.warmUp
	case s.count > 0:
		l.shape = s.scaled(o.scale)
		l.duration = time.Duration(s.fill+s.count) * timePerJob
	case s.beside != nil: // the copies first fill the memtables
		l.warmUp = l.duration / 2
	case s.library == java:
		l.warmUp = javaWarmUp
	case s.library == typeScript: // it compiles while it runs
		l.warmUp = l.duration
	}
	return l
}

// measure runs the load. Failed calls are part of the result and not an error.
func (l *load) measure(ctx context.Context) (figure, error) {
	ctx, cancel := context.WithTimeout(ctx, l.warmUp+l.duration+patience)
	defer cancel()
	if l.shape.library != "" {
		return l.measureProducer(ctx)
	}
	connections, err := l.connect(ctx)
	defer closeAll(connections)
	if err != nil {
		return figure{}, err
	}
	m, err := newMeter(l.system.processes())
	if err != nil {
		return figure{}, err
	}
	if ours, ok := l.system.(*fastQueue); ok {
		m.logIndex = func() (uint64, error) { return ours.logIndex(ctx) }
	}
	if l.shape.count > 0 {
		return l.measureCounted(ctx, m, connections)
	}
	before, err := l.disk.written()
	if err != nil {
		return figure{}, err
	}
	stop, err := l.prepareFeature(ctx, connections[0])
	if err != nil {
		return figure{}, err
	}
	callers, s, err := l.run(ctx, m, connections)
	if err = errors.Join(err, stop()); err != nil {
		return figure{}, err
	}
	after, err := l.disk.written()
	f := newFigure(l.shape, callers, s, after-before)
	f.LeaderCPU, f.FollowerCPU = byRole(f.ServerCPU, s.nodes, l.leader)
	f.WorstRate = l.timeline.worstRate()
	if jobs := int64(f.Rate * s.elapsed.Seconds()); jobs < l.shape.maxFinished() {
		return f, fmt.Errorf("only %d jobs ran, and trimming begins at %d: raise --expiring-duration", jobs, l.shape.maxFinished())
	}
	if f.Rate > 0 {
		f.Entries = float64(s.entries) / (f.Rate * s.elapsed.Seconds())
	}
	return f, err
}

// run makes the calls of the shape.
func (l *load) run(ctx context.Context, m *meter, connections []connection) (callers []*caller, s spent, err error) {
	if l.shape.pace > 0 {
		return l.paced(ctx, m, connections)
	}
	callers = l.callers(connections)
	if l.shape.calls > 0 {
		var failed error
		s, err = m.observe(func() { failed = l.runCount(ctx, callers, l.shape.calls) })
		return callers, s, errors.Join(failed, err)
	}
	err = l.withWorkers(ctx, func(ctx context.Context) (err error) {
		if l.shape.burst {
			s, err = l.bursts(ctx, m, callers)
		} else {
			s, err = l.steady(ctx, m, callers)
		}
		return errors.Join(err, context.Cause(ctx))
	})
	return callers, s, err
}

// connect opens the connections of all clients.
func (l *load) connect(ctx context.Context) ([]connection, error) {
	return l.open(ctx, l.shape.clients)
}

// open opens n connections.
func (l *load) open(ctx context.Context, n int) ([]connection, error) {
	connections := make([]connection, n)
	var g errgroup.Group
	g.SetLimit(dialers)
	for i := range connections {
		node := (l.leader + 1 + i) % len(l.system.processes())
		if l.shape.leaderOnly {
			node = l.leader
		}
		g.Go(func() (err error) {
			connections[i], err = l.system.connect(ctx, node, l.shape, i)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return connections, fmt.Errorf("connect: %w", err)
	}
	return connections, nil
}

func closeAll(connections []connection) {
	for _, c := range connections {
		if c != nil {
			c.close()
		}
	}
}

func (l *load) callers(connections []connection) []*caller {
	var callers []*caller
	for _, c := range connections {
		for range l.shape.callers {
			callers = append(callers, &caller{load: l, conn: c})
		}
	}
	return callers
}

// withWorkers calls do. If the shape has jobs, workers with their own connections run during the
// call. The context of do ends if a worker fails.
func (l *load) withWorkers(ctx context.Context, do func(context.Context) error) error {
	if !l.shape.jobs {
		return do(ctx)
	}
	connections, err := l.open(ctx, cmp.Or(l.shape.workers, l.shape.clients))
	defer closeAll(connections)
	if err != nil {
		return err
	}
	l.finished = make(chan error, l.shape.clients*l.shape.callers)
	g, ctx := errgroup.WithContext(ctx)
	working, stop := context.WithCancel(ctx)
	started := l.started
	if started == nil {
		started = func(stamp) {}
	}
	for _, c := range connections {
		g.Go(func() error {
			return c.work(working, cmp.Or(l.shape.slots, l.shape.callers), started, func(err error) {
				select {
				case l.finished <- err:
				case <-working.Done():
				}
			})
		})
	}
	g.Go(func() error {
		defer stop()
		return do(ctx)
	})
	return g.Wait()
}

// steady lets each caller start its next call after the last one.
func (l *load) steady(ctx context.Context, m *meter, callers []*caller) (spent, error) {
	from := time.Now().Add(l.warmUp)
	until := from.Add(l.duration)
	var running sync.WaitGroup
	for _, c := range callers {
		running.Go(func() { c.run(ctx, from, until) })
	}
	sleepUntil(ctx, from)
	s, err := m.observe(func() { sleepUntil(ctx, until) })
	running.Wait()
	return s, err
}

// bursts lets all callers send one message at the same time after each pause.
func (l *load) bursts(ctx context.Context, m *meter, callers []*caller) (spent, error) {
	return m.observe(func() {
		until := time.Now().Add(l.duration)
		for time.Now().Before(until) && ctx.Err() == nil {
			sleepUntil(ctx, time.Now().Add(silence))
			burst(ctx, callers)
		}
	})
}

func burst(ctx context.Context, callers []*caller) {
	var running sync.WaitGroup
	var moment time.Time
	start := make(chan struct{})
	for _, c := range callers {
		running.Go(func() {
			<-start
			if c.call(ctx) {
				c.times = append(c.times, time.Since(moment))
			}
		})
	}
	moment = time.Now()
	close(start)
	running.Wait()
}
