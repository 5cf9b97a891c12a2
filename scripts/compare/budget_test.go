package main

import (
	"testing"
	"time"

	"github.com/google/pprof/profile"
)

// sampled returns a sample with this stack. The innermost function comes first.
func sampled(nanoseconds int64, functions ...string) *profile.Sample {
	s := &profile.Sample{Value: []int64{1, nanoseconds}}
	for _, f := range functions {
		s.Location = append(s.Location, &profile.Location{Line: []profile.Line{{Function: &profile.Function{Name: f}}}})
	}
	return s
}

func TestABudgetGoesToTheInnermostLayer(t *testing.T) {
	const ours = "github.com/fastqueue/fastqueue/"
	first := &profile.Profile{Sample: []*profile.Sample{
		sampled(30, "syscall.write", "net/http.(*conn).serve"),
		sampled(10, "crypto/tls.(*Conn).Write", ours+"cluster/transport.(*link).serve", "net/http.(*Server).Serve"),
		sampled(20, "runtime.mallocgc", ours+"fsm.(*state).apply", ours+"cluster.(*replica).Apply", "github.com/hashicorp/raft.(*Raft).runFSM"),
	}}
	second := &profile.Profile{Sample: []*profile.Sample{
		sampled(15, "os.(*File).Sync", "github.com/hashicorp/raft-wal.(*WAL).StoreLogs"),
		sampled(5, ours+"cluster/transport.(*link).send", ours+"cluster.(*Node).forward"),
		sampled(20, "runtime.gcBgMarkWorker"),
	}}
	got := newBudget(100*time.Microsecond, []*profile.Profile{first, second})
	want := map[string]time.Duration{"HTTP and stream": 30, "forwarding": 15, "applying": 20, "raft and log": 15, restLayer: 20}
	if got.ApplyLoop != 20*time.Microsecond {
		t.Errorf("apply loop: %s, want 20 µs", got.ApplyLoop)
	}
	for name, microseconds := range want {
		if got.Layers[name] != microseconds*time.Microsecond {
			t.Errorf("%s: %s, want %d µs", name, got.Layers[name], microseconds)
		}
	}
}
