package replica

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// After a shutdown, Raft puts about half of the entries into a buffer that nobody reads.
func TestFuturesEndAfterAShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config, logs := raft.DefaultConfig(), raft.NewInmemStore()
		config.LocalID, config.BatchApplyCh, config.Logger = "n", true, hclog.NewNullLogger()
		_, transport := raft.NewInmemTransport("n")
		r, err := raft.NewRaft(config, &raft.MockFSM{}, logs, logs, raft.NewInmemSnapshotStore(), transport)
		if err != nil {
			t.Fatal(err)
		}
		if err := r.Shutdown().Error(); err != nil {
			t.Fatal(err)
		}
		stopped := make(chan struct{})
		close(stopped)
		for range 50 {
			if err := endingWith(stopped, r.Apply(nil, 0)).Error(); !errors.Is(err, raft.ErrRaftShutdown) || !translate(err).Unknown {
				t.Fatal(err)
			}
		}
	})
}
