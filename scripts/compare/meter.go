package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// tick is the unit of CPU times in /proc/PID/stat.
const tick = 10 * time.Millisecond

// sampleInterval is the time between two measurements of the memory.
const sampleInterval = 100 * time.Millisecond

// meter measures the CPU time and memory of one system. Each node is a process with its children.
type meter struct {
	nodes    [][]int                // process IDs of each node
	logIndex func() (uint64, error) // nil for systems without one log
}

// newMeter finds the processes and resets their highest RSS (VmHWM).
func newMeter(processes []*process) (*meter, error) {
	children, err := childProcesses()
	if err != nil {
		return nil, err
	}
	m := &meter{}
	for _, p := range processes {
		family := []int{p.pid()}
		for i := 0; i < len(family); i++ {
			family = append(family, children[family[i]]...)
		}
		m.nodes = append(m.nodes, family)
		for _, pid := range family {
			if err := os.WriteFile(proc(pid, "clear_refs"), []byte("5"), 0); err != nil {
				return nil, fmt.Errorf("measure: %w", err)
			}
		}
	}
	return m, nil
}

// used returns the CPU time of all processes.
func (m *meter) used() (cpu time.Duration, err error) {
	each, err := m.usedByNode()
	return sum(each), err
}

// usedByNode returns the CPU time of each node.
func (m *meter) usedByNode() ([]time.Duration, error) {
	each := make([]time.Duration, len(m.nodes))
	for i, family := range m.nodes {
		for _, pid := range family {
			stat, err := os.ReadFile(proc(pid, "stat"))
			if err != nil {
				return nil, fmt.Errorf("measure: %w", err)
			}
			_, used, err := parseStat(stat)
			if err != nil {
				return nil, err
			}
			each[i] += used
		}
	}
	return each, nil
}

func sum(times []time.Duration) (all time.Duration) {
	for _, t := range times {
		all += t
	}
	return all
}

// spent contains the resources that a load has used.
type spent struct {
	elapsed             time.Duration
	server, client      time.Duration   // CPU time of the nodes and of this program
	nodes               []time.Duration // CPU time of each node
	anonymous, resident int64           // highest values of all nodes in bytes
	entries             uint64          // of the log
}

// observe measures the resources that are used during a call.
func (m *meter) observe(during func()) (s spent, err error) {
	first, err := m.entries()
	if err != nil {
		return s, err
	}
	before, err := m.usedByNode()
	if err != nil {
		return s, err
	}
	client, err := ownCPU()
	if err != nil {
		return s, err
	}
	began, done := time.Now(), make(chan struct{})
	var watching sync.WaitGroup
	var peakErr error
	watching.Go(func() { s.anonymous, peakErr = m.peakMemory(done) })
	during()
	s.elapsed = time.Since(began)
	close(done)
	watching.Wait()
	if s.nodes, err = m.usedByNode(); err != nil {
		return s, err
	}
	clientAfter, err := ownCPU()
	if err != nil {
		return s, err
	}
	for i := range before {
		s.nodes[i] -= before[i]
	}
	s.server, s.client = sum(s.nodes), clientAfter-client
	last, err := m.entries()
	if err != nil {
		return s, err
	}
	s.entries = last - first
	s.resident, err = m.largest("VmHWM:")
	return s, errors.Join(peakErr, err)
}

// entries returns the number of log entries so far.
func (m *meter) entries() (uint64, error) {
	if m.logIndex == nil {
		return 0, nil
	}
	return m.logIndex()
}

// peakMemory returns the highest RssAnon of all nodes until done is closed.
func (m *meter) peakMemory(done <-chan struct{}) (peak int64, err error) {
	t := time.NewTicker(sampleInterval)
	defer t.Stop()
	for {
		now, err := m.largest("RssAnon:")
		if err != nil {
			return 0, err
		}
		peak = max(peak, now)
		select {
		case <-t.C:
		case <-done:
			return peak, nil
		}
	}
}

// largest returns the highest value of a field in /proc/PID/status of all nodes, in bytes.
func (m *meter) largest(name string) (most int64, err error) {
	for _, family := range m.nodes {
		var sum int64
		for _, pid := range family {
			kilobytes, err := field(pid, "status", name)
			if err != nil {
				return 0, err
			}
			sum += kilobytes << 10
		}
		most = max(most, sum)
	}
	return most, nil
}

func proc(pid int, file string) string { return filepath.Join("/proc", strconv.Itoa(pid), file) }

// field returns a number from a file in /proc/PID.
func field(pid int, file, name string) (int64, error) {
	text, err := os.ReadFile(proc(pid, file))
	if err != nil {
		return 0, fmt.Errorf("measure: %w", err)
	}
	return parseField(text, name)
}

func parseField(text []byte, name string) (int64, error) {
	for line := range bytes.Lines(text) {
		if words := bytes.Fields(line); len(words) >= 2 && string(words[0]) == name {
			return strconv.ParseInt(string(words[1]), 10, 64)
		}
	}
	return 0, fmt.Errorf("measure: missing %s", name)
}

// parseStat returns the parent process and the CPU time from /proc/PID/stat. The second field, the
// name, may contain spaces.
func parseStat(stat []byte) (parent int, cpu time.Duration, err error) {
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if len(fields) < 13 {
		return 0, 0, fmt.Errorf("measure: invalid stat: %.100q", stat)
	}
	var numbers [3]int
	for i, at := range [...]int{1, 11, 12} { // ppid, utime, stime
		if numbers[i], err = strconv.Atoi(string(fields[at])); err != nil {
			return 0, 0, fmt.Errorf("measure: invalid stat: %w", err)
		}
	}
	return numbers[0], time.Duration(numbers[1]+numbers[2]) * tick, nil
}

// childProcesses returns the children of all processes on this machine.
func childProcesses() (map[int][]int, error) {
	paths, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		return nil, err
	}
	children := map[int][]int{}
	for _, path := range paths {
		stat, err := os.ReadFile(path)
		if err != nil {
			continue // it has exited
		}
		parent, _, err := parseStat(stat)
		if err != nil {
			return nil, err
		}
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(path)))
		if err != nil {
			return nil, err
		}
		children[parent] = append(children[parent], pid)
	}
	return children, nil
}

// ownCPU returns the CPU time of this program, and of its commands that have exited.
func ownCPU() (time.Duration, error) {
	var r, children syscall.Rusage
	if err := errors.Join(syscall.Getrusage(syscall.RUSAGE_SELF, &r), syscall.Getrusage(syscall.RUSAGE_CHILDREN, &children)); err != nil {
		return 0, fmt.Errorf("read own CPU time: %w", err)
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano() + children.Utime.Nano() + children.Stime.Nano()), nil
}
