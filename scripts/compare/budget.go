package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/pprof/profile"
)

// layer is a part of FastQueue that uses CPU time for a message.
type layer struct {
	name     string
	packages []string // prefixes of package paths
}

// restLayer contains all other samples, for example those of the garbage collector.
const restLayer = "garbage collection, scheduling"

// layers returns all layers. The first match counts.
func layers() []layer {
	const ours = "github.com/fastqueue/fastqueue/"
	return []layer{
		{"HTTP and stream", []string{ours + "httpd", "net/http", "github.com/gin-gonic/"}},
		{"forwarding", []string{ours + "cluster/transport"}},
		{"raft and log", []string{ours + "cluster", "github.com/hashicorp/", "go.etcd.io/bbolt"}},
		{"applying", []string{ours + "fsm", "github.com/cockroachdb/pebble"}},
	}
}

// layerOf returns the layer of the innermost function that belongs to one.
func layerOf(s *profile.Sample) string {
	for _, location := range s.Location {
		for _, line := range location.Line {
			for _, l := range layers() {
				for _, p := range l.packages {
					if strings.HasPrefix(line.Function.Name, p) {
						return l.name
					}
				}
			}
		}
	}
	return restLayer
}

// applyLoop is the goroutine of Raft that applies the log to the state.
const applyLoop = "github.com/hashicorp/raft.(*Raft).runFSM"

func inApplyLoop(s *profile.Sample) bool {
	return slices.ContainsFunc(s.Location, func(l *profile.Location) bool {
		return slices.ContainsFunc(l.Line, func(line profile.Line) bool { return line.Function.Name == applyLoop })
	})
}

// budget is the CPU time for one message of a shape.
type budget struct {
	Shape     string                   // its title
	Layers    map[string]time.Duration // of all nodes
	ApplyLoop time.Duration            // of the node where it is highest; the layers include it
}

// newBudget distributes the CPU time of a message over the layers, based on the profiles of all
// nodes.
func newBudget(perMessage time.Duration, nodes []*profile.Profile) budget {
	samples, all, mostApplying := map[string]int64{}, int64(0), int64(0)
	for _, p := range nodes {
		applying := int64(0)
		for _, s := range p.Sample {
			n := s.Value[len(s.Value)-1]
			samples[layerOf(s)] += n
			all += n
			if inApplyLoop(s) {
				applying += n
			}
		}
		mostApplying = max(mostApplying, applying)
	}
	share := func(n int64) time.Duration {
		return time.Duration(float64(perMessage) * float64(n) / float64(max(all, 1)))
	}
	b := budget{Layers: map[string]time.Duration{}, ApplyLoop: share(mostApplying)}
	for name, n := range samples {
		b.Layers[name] = share(n)
	}
	return b
}

// measureBudget measures jobs and single sends with 256 connections again, while the nodes write
// CPU profiles.
func (r *results) measureBudget(ctx context.Context, o *options, work string, progress io.Writer) error {
	if o.rounds == 0 || o.hasBase() {
		return nil
	}
	profiled := slices.DeleteFunc(slices.Clone(r.shapes), func(s shape) bool { return s.name != jobs512 && s.name != sends256 })
	for _, c := range r.ours() {
		for _, s := range profiled[len(r.budgets[c.name]):] { // --from may have read some
			b, err := r.budgetOf(ctx, o, c, s, work, progress)
			if err != nil {
				return fmt.Errorf("%s with profiles: %w", c.title, err)
			}
			r.budgets[c.name] = append(r.budgets[c.name], b)
		}
	}
	return nil
}

func (r *results) budgetOf(ctx context.Context, o *options, c contender, s shape, work string, progress io.Writer) (b budget, err error) {
	f := c.system.(*fastQueue)
	f.profiled = true
	defer func() { f.profiled = false }()
	err = running(ctx, c, filepath.Join(work, c.name+"-profiled"), func() error {
		measured, err := r.measureOnce(ctx, o, c, s, "profiled", progress)
		if err != nil {
			return err
		}
		if err := f.terminate(ctx); err != nil {
			return err
		}
		profiles, err := f.profiles()
		b = newBudget(measured.ServerCPU/1e6, profiles)
		return err
	})
	b.Shape = s.title
	return b, err
}

// profiles reads the CPU profiles of all nodes.
func (f *fastQueue) profiles() (all []*profile.Profile, err error) {
	for i := range nodes {
		file, err := os.Open(f.profileOf(i))
		if err != nil {
			return nil, err
		}
		p, err := profile.Parse(file)
		if err := errors.Join(err, file.Close()); err != nil {
			return nil, fmt.Errorf("read profile of node %d: %w", i, err)
		}
		all = append(all, p)
	}
	return all, nil
}

func budgetTable(r *results) *table {
	t := &table{text: 1}
	head := []string{"share, all nodes"}
	var budgets []budget
	for _, c := range r.ours() {
		for _, b := range r.budgets[c.name] {
			if len(r.budgets) > 1 {
				b.Shape = c.title + ": " + b.Shape
			}
			budgets, head = append(budgets, b), append(head, b.Shape)
		}
	}
	t.add(head...)
	if len(budgets) == 0 {
		return t
	}
	row := func(name string, value func(budget) string) {
		cells := []string{name}
		for _, b := range budgets {
			cells = append(cells, value(b))
		}
		t.add(cells...)
	}
	for _, l := range append(layers(), layer{name: restLayer}) {
		row(l.name, func(b budget) string {
			all := sum(slices.Collect(maps.Values(b.Layers)))
			return fmt.Sprintf("%.0f %%", 100*float64(b.Layers[l.name])/float64(max(all, 1)))
		})
	}
	row("apply loop of one node, for a message", func(b budget) string {
		return fmt.Sprintf("%.1f µs", float64(b.ApplyLoop)/float64(time.Microsecond))
	})
	return t
}
