package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	childDirectory = "FASTQUEUE_TEST_DIRECTORY"
	childLogStore  = "FASTQUEUE_TEST_LOG_STORE"
)

// TestStartOnChild is the child process of startOn.
func TestStartOnChild(t *testing.T) {
	dir := os.Getenv(childDirectory)
	if dir == "" {
		return
	}
	end := func(code int, says string) {
		fmt.Print(says)
		os.Exit(code)
	}
	n := New(Config{
		DataDir: dir, NodeName: "n0", LogStore: os.Getenv(childLogStore), ClusterAddr: "127.0.0.1:0", AdvertiseCluster: "n0.test:9081",
		Exit: end, Restart: func(reason string) { end(1, reason) },
	})
	_, err := n.Open()
	if err == nil {
		err = n.Start()
	}
	if _, storage := errors.AsType[*StorageError](err); storage {
		end(ExitStorage, err.Error())
	}
	if err != nil {
		end(1, err.Error())
	}
	v := n.FSM().View()
	v.Users("", 1_000)
	v.Queues(&fsmpb.ListQueues{Limit: 1_000})
	for queue := range uint64(20) { // one of them is q
		for sequence := range uint64(1_000) {
			v.Message(queue, sequence)
		}
	}
	end(0, "served")
}

// A failed write of any file must stop the node with the exit code for disk errors.
func TestFailedWriteReportsDiskError(t *testing.T) {
	full := func(what string) error {
		return fmt.Errorf("write %s: %w", what, &fs.PathError{Op: "write", Path: what, Err: syscall.ENOSPC})
	}
	if _, ok := errors.AsType[*StorageError](writeError("/data", full("node.json"))); !ok {
		t.Error("a full disk is no storage error")
	}
	for name, err := range map[string]error{
		"a right":        &fs.PathError{Op: "open", Path: "x", Err: syscall.EACCES},
		"something else": errors.New("the join token is wrong"),
		"nothing":        nil,
	} {
		if got := writeError("/data", err); got != err {
			t.Errorf("%s has become %v", name, got)
		}
	}

	// A file above the data directory makes the writes below fail with ENOTDIR.
	dir := t.TempDir()
	var exits []int
	n := New(Config{DataDir: filepath.Join(dir, "file", "data"), NodeName: "n", Exit: func(code int, _ string) { exits = append(exits, code) }})
	if err := os.WriteFile(filepath.Join(dir, "file"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	storage := func(err error) bool {
		_, ok := errors.AsType[*StorageError](err)
		return ok
	}
	if _, err := n.Open(); !storage(err) {
		t.Errorf("creating the data directory: %v", err)
	}
	if err := n.Bootstrap(BootstrapOptions{JoinToken: strings.Repeat("x", 40)}); !storage(err) {
		t.Errorf("founding: %v", err)
	}
	if err := writeError(dir, newDirectory("n", "bolt").write(n.config.DataDir)); !storage(err) {
		t.Errorf("writing node.json: %v", err)
	}
	n.saveAddresses()
	if !slices.Equal(exits, []int{ExitStorage}) {
		t.Errorf("writing members.json ends the process with %v", exits)
	}
}
