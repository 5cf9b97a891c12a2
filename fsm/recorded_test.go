package fsm

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

var record = flag.Bool("record", false, "write the recorded log of a release with a new level")

// TestRecordedLog applies the log of the last release and compares the state hashes. A replica with another hash would stop during an
// upgrade. A log is never recorded again. A release with a new level adds its own: go test ./fsm -run TestRecordedLog -record
func TestRecordedLog(t *testing.T) {
	if *record {
		recordLog(t)
	}
	logs, err := filepath.Glob("testdata/recorded-level-*.log.gz")
	if err != nil || len(logs) == 0 {
		t.Fatalf("no recorded logs: %v", err)
	}
	for _, recordedLog := range logs {
		replayRecorded(t, recordedLog)
	}
}

// replayRecorded reads a file with the entries of the scenarios, each after the state hash that follows it. An empty line starts
// a new log. One that begins below MinLevel must be refused at its first entry.
func replayRecorded(t *testing.T, recordedLog string) {
	file, err := os.Open(recordedLog)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	var f *FSM
	var applied []*FSM
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, 16<<20)
	for index, line := uint64(1), 1; lines.Scan(); index, line = index+1, line+1 {
		want, encoded, ok := strings.Cut(lines.Text(), " ")
		if !ok {
			f, index = openTestFSM(t, vfs.NewMem(), 0), 0
		}
		if !ok || f == nil {
			continue
		}
		entry, err := base64.StdEncoding.DecodeString(encoded)
		if err != nil {
			t.Fatal(err)
		}
		_, err = f.TryBatch([]*raft.Log{{Index: index, Term: 1, Type: raft.LogCommand, Data: entry}})
		if old, ok := errors.AsType[*OldLevelError](err); ok && index == 1 && old.Level < MinLevel {
			f = nil
			continue
		}
		if got := fmt.Sprintf("%016x", f.NewestHash().Hash); err != nil || got != want {
			t.Fatalf("%s:%d: the state hash is %s, want %s: %v", recordedLog, line, got, want, err)
		}
		if index == 1 {
			applied = append(applied, f)
		}
	}
	if lines.Err() != nil || len(applied) == 0 {
		t.Fatalf("read %s: %v", recordedLog, lines.Err())
	}
	for _, f := range applied {
		checkState(t, f)
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	}
}

func recordLog(t *testing.T) {
	recordedLog := fmt.Sprintf("testdata/recorded-level-%d.log.gz", MaxLevel)
	if _, err := os.Stat(recordedLog); err == nil {
		t.Fatalf("%s exists, and the log of a release never changes", recordedLog)
	}
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		s := newScenario(t)
		s.run(string(text))
		f := openTestFSM(t, vfs.NewMem(), 0)
		fmt.Fprintln(z)
		for _, l := range s.logs {
			f.Apply(l)
			fmt.Fprintf(z, "%016x %s\n", f.NewestHash().Hash, base64.StdEncoding.EncodeToString(l.Data))
		}
	}
	if err := errors.Join(z.Close(), os.WriteFile(recordedLog, b.Bytes(), 0o644)); err != nil {
		t.Fatal(err)
	}
}
