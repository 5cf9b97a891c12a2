package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sort"
	"strconv"
	"time"

	"github.com/fastqueue/fastqueue/client/app"
)

// onceWindow is so short that nearly every key is known only through its kept job.
const onceWindow = time.Second

// declareApp returns an App with a job type for each queue of a shape, and the names of the queues.
// MaxFinished stands in for the day after which an App's finished jobs expire.
func declareApp(s shape) (a *app.App, queues []string) {
	a = app.New("shop")
	weights := newSkew(max(1, s.queues))
	for i := range weights {
		o := app.Options[string]{KeepFinished: app.Off}
		if s.history > 0 {
			o = app.Options[string]{MaxFinished: max(1, int(float64(s.history)*weights.share(i)))}
		}
		if s.labels {
			setIfKnown(&o, "Labels", []string{"order", "region"})
		}
		if s.once {
			o.DeduplicationWindow = onceWindow
		}
		queues = append(queues, app.Define[string, string](a, fmt.Sprint("job", i), o).Queue())
	}
	return a, queues
}

// newAppQueues is newQueue for a shape with a count.
func (f *fastQueue) newAppQueues(ctx context.Context, s shape) (leader int, err error) {
	a, queues := declareApp(s)
	a.Use(f.admin)
	if _, err := a.Sync(ctx); err != nil {
		return 0, err
	}
	f.queues = queues
	return f.leader(ctx)
}

// skew gives the nth queue 1/n of the jobs of the first. It holds the running sums of these weights.
type skew []float64

func newSkew(queues int) (s skew) {
	total := 0.0
	for i := range queues {
		total += 1 / float64(i+1)
		s = append(s, total)
	}
	return s
}

// share returns the part of all jobs that a queue gets.
func (s skew) share(queue int) float64 { return 1 / float64(queue+1) / s[len(s)-1] }

// pick returns the queue for a random number from 0 to 1.
func (s skew) pick(random float64) int { return sort.SearchFloat64s(s, random*s[len(s)-1]) }

// stateBytes returns the size of an average node's state, without the Raft log and the snapshots.
func (f *fastQueue) stateBytes() (total int64, err error) {
	for node := range f.size {
		dir := os.DirFS(filepath.Join(f.dir, strconv.Itoa(node), "data", "state"))
		err := fs.WalkDir(dir, ".", func(path string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				var info fs.FileInfo
				if info, err = entry.Info(); err == nil {
					total += info.Size()
				}
			}
			if path != "." && errors.Is(err, fs.ErrNotExist) { // the node has just deleted it
				return nil
			}
			return err
		})
		if err != nil {
			return 0, fmt.Errorf("measure the state: %w", err)
		}
	}
	return total / int64(f.size), nil
}

// meanDuring returns the mean of a sample for each second of a call, and one at its start.
func meanDuring(sample func() (int64, error), during func()) (int64, error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		during()
	}()
	var total int64
	for n := int64(1); ; n++ {
		value, err := sample()
		if err != nil {
			<-done
			return 0, err
		}
		total += value
		select {
		case <-time.After(time.Second):
		case <-done:
			return total / n, nil
		}
	}
}
