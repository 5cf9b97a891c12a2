package nodes

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
)

// Collector copies the standard error of one process from a named pipe to its log file, as the log
// driver of a container does. Use its methods from one goroutine.
type Collector struct {
	path         string
	reader, log  *os.File
	done         chan struct{}
	gate         sync.Mutex // locked while the collector is blocked
	isBlocked    bool
	waitsForGate atomic.Bool
}

// StartWithCollector starts the node with a pipe as its standard error. Close the collector after
// the process has exited.
func (n *Node) StartWithCollector() (*Collector, error) {
	c := &Collector{path: n.LogPath + ".pipe", done: make(chan struct{})}
	if err := syscall.Mkfifo(c.path, 0o600); err != nil {
		return nil, err
	}
	launch := n.Launch
	defer func() { n.Launch = launch }()
	n.Launch = func(cmd *exec.Cmd) error {
		writer, err := c.open(n.LogPath)
		if err != nil {
			return err
		}
		defer writer.Close()
		cmd.Stderr = writer
		if launch == nil {
			return cmd.Start()
		}
		return launch(cmd)
	}
	if err := n.Start(); err != nil {
		return nil, errors.Join(err, os.Remove(c.path))
	}
	return c, nil
}

// open begins to collect, and returns the end of the pipe for the process.
func (c *Collector) open(logPath string) (writer *os.File, err error) {
	if c.log, err = os.OpenFile(logPath, os.O_APPEND|os.O_WRONLY, 0); err != nil {
		return nil, err
	}
	// Opening either end waits for the other one.
	opened := make(chan error)
	go func() {
		var err error
		c.reader, err = os.Open(c.path)
		opened <- err
	}()
	writer, err = os.OpenFile(c.path, os.O_WRONLY, 0)
	if err == nil {
		err = <-opened
	}
	if err != nil {
		return nil, errors.Join(err, c.log.Close())
	}
	go c.collect()
	return writer, nil
}

// collect runs until the process has exited. It leaves out the zeros of fill.
func (c *Collector) collect() {
	defer close(c.done)
	buffer := make([]byte, 64<<10)
	for {
		size, err := c.reader.Read(buffer)
		if err != nil {
			return
		}
		c.waitsForGate.Store(true)
		c.gate.Lock()
		c.waitsForGate.Store(false)
		_, _ = c.log.Write(bytes.ReplaceAll(buffer[:size], []byte{0}, nil))
		c.gate.Unlock()
	}
}

// Block stops reading and fills the pipe, so that the next write of the process hangs.
func (c *Collector) Block(ctx context.Context) error {
	c.gate.Lock()
	c.isBlocked = true
	return Until(ctx, Timeout, "the pipe is full", func() error {
		hadStopped := c.waitsForGate.Load()
		if err := c.fill(); err != nil {
			return Permanent(err)
		}
		if !hadStopped {
			return errors.New("the collector still reads")
		}
		return nil
	})
}

// fill writes zeros until the pipe has no room for another byte.
func (c *Collector) fill() error {
	fd, err := syscall.Open(c.path, syscall.O_WRONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(fd)
	for _, zeros := range [][]byte{make([]byte, 4096), {0}} {
		for err = nil; err == nil; {
			_, err = syscall.Write(fd, zeros)
		}
		if !errors.Is(err, syscall.EAGAIN) {
			return err
		}
	}
	return nil
}

// Unblock lets the collector read again. It does nothing if the collector is not blocked.
func (c *Collector) Unblock() {
	if c.isBlocked {
		c.isBlocked = false
		c.gate.Unlock()
	}
}

// Close waits for the last output of the process, and removes the pipe.
func (c *Collector) Close() error {
	c.Unblock()
	<-c.done
	return errors.Join(c.reader.Close(), c.log.Close(), os.Remove(c.path))
}
