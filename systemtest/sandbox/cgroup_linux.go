package sandbox

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const cgroupRoot = "/sys/fs/cgroup"

// hierarchy is a tree of cgroups. Cgroup v1 has one for each controller, and v2 has only one.
type hierarchy struct {
	controllers string // as in /proc/self/cgroup, such as "cpu,cpuacct"; empty for v2
	own         string // the directory of the cgroup that this process is in
}

// readHierarchies returns the trees of cgroup v1, or else that of v2.
func readHierarchies() ([]hierarchy, error) {
	text, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	var v1, v2 []hierarchy
	for line := range strings.Lines(string(text)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		h := hierarchy{controllers: fields[1]}
		h.own = filepath.Join(h.mountPoint(), fields[2])
		if h.controllers == "" {
			v2 = append(v2, h)
		} else {
			v1 = append(v1, h)
		}
	}
	if len(v1) > 0 {
		return v1, nil
	}
	return v2, nil
}

func (h hierarchy) mountPoint() string {
	return filepath.Join(cgroupRoot, strings.TrimPrefix(h.controllers, "name="))
}

func (h hierarchy) has(controller string) bool {
	return slices.Contains(strings.Split(h.controllers, ","), controller)
}

// create makes a cgroup below that of this process, whose limits therefore still apply.
func (h hierarchy) create(name string) error {
	dir := filepath.Join(h.own, name)
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	switch {
	case h.has("cpuset"): // A new one has no CPU and no memory.
		return errors.Join(inherit(dir, "cpuset.cpus"), inherit(dir, "cpuset.mems"))
	case h.has("cpu"): // By default, all its processes together would count as one.
		return write(dir, "cpu.shares", "8192")
	case h.controllers == "":
		if _, err := os.Stat(filepath.Join(dir, "memory.max")); err != nil {
			return fmt.Errorf("with cgroup v2, only the root cgroup can have both processes and "+
				"children with limits, and this test is in %s: run it from a shell that you have "+
				"moved with \"echo $$ >%s/cgroup.procs\"", h.own, cgroupRoot)
		}
	}
	return nil
}

// remove deletes a cgroup and all below it. The kernel needs a moment to release ended processes.
func (h hierarchy) remove(name string) error {
	top := filepath.Join(h.own, name)
	return nodes.Until(context.Background(), nodes.Timeout, "remove "+top, func() error {
		var dirs []string
		err := filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.IsDir() {
				dirs = append(dirs, path)
			}
			return err
		})
		if errors.Is(err, fs.ErrNotExist) && len(dirs) == 0 {
			return nil
		}
		for _, dir := range slices.Backward(dirs) {
			err = errors.Join(err, unix.Rmdir(dir))
		}
		return err
	})
}

// joinCgroups moves this process into the sandbox's cgroups, which this thread and its children
// then see as the roots.
func joinCgroups(hierarchies []hierarchy, name string) error {
	for _, h := range hierarchies {
		if err := write(filepath.Join(h.own, name), "cgroup.procs", "0"); err != nil {
			return err
		}
	}
	return unix.Unshare(unix.CLONE_NEWCGROUP)
}

// mountCgroups mounts the sandbox's cgroups where a machine has its own.
func mountCgroups(hierarchies []hierarchy) error {
	if hierarchies[0].controllers == "" {
		return mountCgroupV2()
	}
	if err := mount("tmpfs", cgroupRoot, "tmpfs", 0, "mode=755"); err != nil {
		return err
	}
	for _, h := range hierarchies {
		if err := os.Mkdir(h.mountPoint(), 0o755); err != nil {
			return err
		}
		options := strings.Replace(h.controllers, "name=", "none,name=", 1)
		if err := mount("cgroup", h.mountPoint(), "cgroup", 0, options); err != nil {
			return err
		}
	}
	return nil
}

// mountCgroupV2 also moves this process into a leaf, so that the sandbox's root can pass on its
// controllers.
func mountCgroupV2() error {
	if err := mount("cgroup2", cgroupRoot, "cgroup2", 0, ""); err != nil {
		return err
	}
	leaf := filepath.Join(cgroupRoot, "test")
	if err := errors.Join(os.Mkdir(leaf, 0o755), write(leaf, "cgroup.procs", "0")); err != nil {
		return err
	}
	controllers, err := os.ReadFile(filepath.Join(cgroupRoot, "cgroup.controllers"))
	for controller := range strings.FieldsSeq(string(controllers)) {
		err = errors.Join(err, write(cgroupRoot, "cgroup.subtree_control", "+"+controller))
	}
	return err
}

// inherit copies a setting from the parent of a cgroup.
func inherit(dir, file string) error {
	value, err := os.ReadFile(filepath.Join(filepath.Dir(dir), file))
	if err != nil {
		return err
	}
	return write(dir, file, string(value))
}

func write(dir, file, value string) error {
	return os.WriteFile(filepath.Join(dir, file), []byte(value), 0)
}
