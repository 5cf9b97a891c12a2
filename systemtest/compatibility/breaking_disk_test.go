//go:build system && linux

package compatibility

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestSystemBreakOnAFullDisk(t *testing.T) {
	t.Parallel()
	showBreak(t, expectFailures(t), release.Level3, func(t *testing.T, _, binary string) (failures []string) {
		for _, part := range []int64{2, 5, 10} {
			if rejected := writeOnLowDisk(t, binary, part); len(rejected) > 0 {
				failures = append(failures, fmt.Sprintf("1/%d of the reserve rejects %s", part, rejected))
			}
		}
		return failures
	})
}

// writeOnLowDisk makes the writes of a worker while only 1/part of the disk reserve is free. It
// returns the kinds of writes that the node rejects.
func writeOnLowDisk(t *testing.T, binary string, part int64) (rejected []string) {
	const reserveBytes = 64 << 20 // as in newCluster
	ctx, disk := t.Context(), harness.MountDisk(t, "96m")
	c := newCluster(t, binary, 1, "--segment-bytes=1MiB")
	c.Nodes[0].DataDir = filepath.Join(disk, "data")
	must(t, c.Open(ctx))
	defer c.kill(c.Nodes...)
	s := &stock{t: t, c: c, api: c.admin()}
	s.create("jobs", client.QueueSettings{VisibilityTimeout: hour, KeepFinished: hour})
	kinds, receipts := []string{"small-follow-up", "small-child", "follow-up", "child", "step", "result"}, map[string]string{}
	for _, kind := range kinds {
		s.send("jobs", client.Message{Body: kind})
		receipts[kind] = s.receive("jobs", kind)[0].ReceiptHandle
	}

	harness.FillDisk(t, disk, reserveBytes/part)
	api := get(c.NewClient(client.Config{URLs: c.URLs(0), Token: c.Token()}))(t) // never retries
	must(t, nodes.Until(ctx, nodes.Timeout, "the node notices the full disk", func() error {
		freeBytes := int64(get(s.api.ClusterNow(ctx))(t).Members[0].DiskFree)
		_, err := api.Send(ctx, "jobs", client.Message{Body: "probe"})
		if freeBytes > reserveBytes/part+1<<20 || codeOf(err) != client.CodeDiskLow {
			return fmt.Errorf("it reports %d free bytes, and a send has the error %v", freeBytes, err)
		}
		return nil
	}))

	large := client.Message{Body: strings.Repeat("x", 10_000)}
	step := client.StepOutcome{Name: "a", Value: large.Body}
	for _, kind := range kinds {
		var err error
		job := large
		action, isSmall := strings.CutPrefix(kind, "small-")
		if isSmall {
			job.Body = "done"
		}
		switch receipt := receipts[kind]; action {
		case "follow-up":
			err = api.Delete(ctx, "jobs", receipt, client.FollowUp{Queue: "jobs", Message: job})
		case "child":
			call := client.JobWait{Kind: client.KindCall, Name: "a", Queue: "jobs", Children: []client.Message{job}}
			_, err = api.Return(ctx, "jobs", client.ByReceipt(receipt), client.ReturnOptions{Wait: &call})
		case "step":
			err = api.SaveStep(ctx, "jobs", receipt, time.Hour, step)
		case "result":
			err = api.DeleteWithResult(ctx, "jobs", receipt, large.Body)
		}
		if err != nil {
			equal(t, "error of a "+kind, codeOf(err), client.CodeDiskLow)
			rejected = append(rejected, kind)
		}
	}
	return rejected
}
