package node

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/replica"
)

func TestTuningFlags(t *testing.T) {
	for line, want := range map[string]replica.Tuning{
		"": {
			Heartbeat: cluster.DefaultHeartbeat, SnapshotEntries: cluster.DefaultSnapshotEntries, TrailingLogs: cluster.DefaultTrailingLogs,
			SnapshotBytes: cluster.DefaultSnapshotBytes, SegmentBytes: cluster.DefaultSegmentBytes, FlushAfter: time.Second,
		},
		"--heartbeat 100ms --snapshot-entries 1 --snapshot-bytes 4KiB --trailing-logs 1 --segment-bytes 4096 --flush-after 0": {
			Heartbeat: 100 * time.Millisecond, SnapshotEntries: 1, TrailingLogs: 1, SnapshotBytes: 4096, SegmentBytes: 4096,
		},
	} {
		var got replica.Tuning
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		addTuningFlags(flags, &got)
		if err := flags.Parse(strings.Fields(line)); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		if err := checkTuning(&got); err != nil {
			t.Errorf("%q is refused: %v", line, err)
		}
		if got != want {
			t.Errorf("%q makes %+v, want %+v", line, got, want)
		}
		var log bytes.Buffer
		warnOfTuning(&got, hclog.New(&hclog.LoggerOptions{Output: &log}))
		if warned := strings.Contains(log.String(), "--trailing-logs"); warned != (want.TrailingLogs < 1000) {
			t.Errorf("%q logs %q", line, &log)
		}
	}
}

// TestDefaultNodeName checks that several nodes of one machine have different names.
func TestDefaultNodeName(t *testing.T) {
	host, err := os.Hostname()
	must(t, err)
	host, _, _ = strings.Cut(host, ".")
	for address, want := range map[string]string{defaultClusterAddr: host, "n1.example.com:9081": host, "127.0.0.1:9181": host + "-9181"} {
		o := Options{advertiseCluster: address}
		if err := o.completeName(); err != nil || o.nodeName != want {
			t.Errorf("%s: the node is called %q, want %q; error %v", address, o.nodeName, want, err)
		}
	}
}
