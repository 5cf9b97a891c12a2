//go:build system && linux

package cluster

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// The first letter of a body says what becomes of its message.
const (
	leftDead    = 'D'
	leftDelayed = 'L'
	leftKept    = 'K'
	notLeft     = '-'
)

// One message in a hundred stays dead, delayed or kept. These must not keep the disk space of their neighbours.
func TestSystemLeftoversKeepLittleDiskSpace(t *testing.T) {
	t.Parallel()
	const (
		messages  = 900_000 // a node does not reclaim the last few megabytes
		bodyBytes = 256
		leftovers = messages / 100
		limit     = 5 * leftovers * bodyBytes
	)
	c := harness.StartCluster(t, 1)
	c.MustCreateQueue("jobs", time.Hour)
	api, node := c.Client(0), c.Members[0]
	random := make([]byte, bodyBytes)
	for sent := 0; sent < messages; {
		batch := make([]client.Message, client.MaxBatch)
		for i := range batch {
			fate := notLeft
			if sent++; sent%100 == 0 {
				fate = []rune{leftDead, leftDelayed, leftKept}[sent/100%3]
			}
			rand.Read(random)
			batch[i].Body = string(fate) + base64.StdEncoding.EncodeToString(random)[:bodyBytes-1]
			if fate == leftKept {
				batch[i].Keep = time.Hour
			}
		}
		results, err := api.SendBatch(t.Context(), "jobs", batch)
		mustAll(t, results, err)
	}
	full := stateBytes(node)
	for handleLeaving(t, api) {
	}
	q, err := api.Queue(t.Context(), "jobs")
	must(t, err)
	if want := int64(leftovers / 3); q.Dead != want || q.Delayed != want || q.Finished != want || q.MessageCount != 2*want {
		t.Fatalf("want %d dead, delayed and finished messages each: %+v", want, q)
	}
	emptied := time.Now()
	harness.EventuallyWithin(t, 2*time.Minute, "the state shrinks", func() error {
		if size := stateBytes(node); size > limit {
			return fmt.Errorf("%d of %d KiB are left, want at most %d", size>>10, full>>10, limit>>10)
		}
		return nil
	})
	t.Logf("%d of %d KiB after %s, for bodies of %d KiB", stateBytes(node)>>10, full>>10, time.Since(emptied).Round(time.Second), leftovers*bodyBytes>>10)
}

// handleLeaving receives a batch and deletes all messages that do not stay. It returns false if none was ready.
func handleLeaving(t *testing.T, api *client.Client) bool {
	got, err := api.Receive(t.Context(), "jobs", client.ReceiveOptions{Max: client.MaxBatch})
	must(t, err)
	if len(got) == 0 {
		return false
	}
	var handles []string
	var returns sync.WaitGroup
	defer returns.Wait()
	for _, d := range got {
		o := client.ReturnOptions{Error: "failed"}
		switch d.Body[0] {
		case leftDead:
			o.Dead = true
		case leftDelayed:
			o.Delay = new(time.Hour)
		default:
			handles = append(handles, d.ReceiptHandle)
			continue
		}
		returns.Go(func() {
			if _, err := api.Return(t.Context(), "jobs", client.ByReceipt(d.ReceiptHandle), o); err != nil {
				t.Error(err)
			}
		})
	}
	results, err := api.DeleteBatch(t.Context(), "jobs", handles)
	mustAll(t, results, err)
	return true
}

// mustAll ends the test if a batch or one of its entries has failed.
func mustAll(t *testing.T, results []client.EntryResult, err error) {
	t.Helper()
	must(t, err)
	for _, r := range results {
		must(t, r.Err)
	}
}
