package main

import (
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/store"
)

// exporter is a running process of export.go.
type exporter struct {
	cmd     *exec.Cmd
	input   io.Closer // the process ends when it is closed
	records *gob.Decoder
	errors  bytes.Buffer
}

// startExporter copies the log and the state, except for the files of the state that never change, and starts the process.
func startExporter(d *directory, logStore string) (*exporter, error) {
	work := d.path(workDir, "copy")
	err := errors.Join(os.CopyFS(filepath.Join(work, "log"), os.DirFS(d.path("log"))), store.Borrow(d.path("state"), filepath.Join(work, "state")))
	if err != nil {
		return nil, fmt.Errorf("copy the old data: %w", err)
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	e := &exporter{cmd: exec.Command(filepath.Join(filepath.Dir(self), "export"), work, logStore)}
	e.cmd.Stderr = &e.errors
	e.cmd.ExtraFiles = []*os.File{d.lock} // no other migration may begin while it writes
	if e.input, err = e.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	output, err := e.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	e.records = gob.NewDecoder(output)
	if err := e.cmd.Start(); err != nil {
		return nil, fmt.Errorf("%w: keep both programs of scripts/migrate/bin in one directory", err)
	}
	return e, nil
}

// next returns the next record. The last one is End.
func (e *exporter) next() (r record, err error) {
	if err = e.records.Decode(&r); err == nil {
		return r, nil
	}
	e.stop()
	// The old code adds advice for the start of a node after the first sentence.
	cause, _, _ := strings.Cut(strings.TrimSpace(e.errors.String()), ". ")
	return r, fmt.Errorf("cannot read the old data (%v): %s. Nothing has changed. If the disk is full, free some space. "+
		"If a file is damaged, restore the directory from a copy, or migrate with the positions of the other nodes", e.cmd.ProcessState, cause)
}

// stop ends the process. It can be called again.
func (e *exporter) stop() {
	_ = e.input.Close()
	_ = e.cmd.Wait() // only a missing record is a failure
}
