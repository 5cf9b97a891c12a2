package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/pprof"
)

// profileShapes runs each shape on new nodes and keeps the CPU profiles. The report leaves these
// runs out, because profiling costs CPU time.
func (r *results) profileShapes(ctx context.Context, o *options, work string, progress io.Writer) error {
	if o.profiles == "" {
		return nil
	}
	for _, c := range r.ours() {
		f := c.system.(*fastQueue)
		for _, s := range r.shapes {
			f.profiled = true
			err := runningFor(ctx, c, s, filepath.Join(work, c.name+"-profiled"), func() error {
				if _, err := f.newQueue(ctx, newLoad(o, f, r.disk, s).shape); err != nil {
					return err
				}
				return r.profile(ctx, o, c, s, s.name, progress)
			})
			f.profiled = false
			if err != nil {
				return fmt.Errorf("%s with profiles: %w", c.title, err)
			}
		}
	}
	return nil
}

// profileWaiting keeps the CPU profiles of jobs with n ready messages. A profile covers the whole
// life of a node, so the nodes restart before and after the jobs.
func (r *results) profileWaiting(ctx context.Context, o *options, c contender, s shape, n int, progress io.Writer) error {
	f := c.system.(*fastQueue)
	f.profiled = true
	err := f.restart(ctx)
	f.profiled = false
	if err != nil {
		return err
	}
	if err := r.profile(ctx, o, c, s, fmt.Sprint("waiting-", n), progress); err != nil {
		return err
	}
	return f.serve(ctx)
}

// profile runs a shape on nodes that write profiles, and stops them. It stores their profiles and
// that of this program in the folder SYSTEM/NAME of --profiles.
func (r *results) profile(ctx context.Context, o *options, c contender, s shape, name string, progress io.Writer) error {
	f, dir := c.system.(*fastQueue), filepath.Join(o.profiles, c.name, name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	leader, err := f.leader(ctx)
	if err != nil {
		return err
	}
	l := newLoad(o, f, r.disk, s)
	l.leader = leader
	err = withProfile(filepath.Join(dir, "client.pprof"), func() error {
		measured, err := l.measure(ctx)
		if err == nil {
			show(progress, "profiled into "+dir, c, s, measured)
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := f.terminate(ctx); err != nil {
		return err
	}
	for i, role := range [nodes]string{"leader", "follower1", "follower2"} {
		data, err := os.ReadFile(f.profileOf((leader + i) % nodes))
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, role+".pprof"), data, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// withProfile writes a CPU profile of this program during a call.
func withProfile(path string, during func() error) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	if err = pprof.StartCPUProfile(file); err == nil {
		err = during()
		pprof.StopCPUProfile()
	}
	return errors.Join(err, file.Close())
}
