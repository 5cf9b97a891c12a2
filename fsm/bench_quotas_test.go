package fsm

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

var olderMessages = flag.Int("older-messages", 100_000, "how many messages BenchmarkCountOlderMessages stores")

// BenchmarkJobWithQuotas sends, receives and deletes jobs in a queue that has one of the quotas.
func BenchmarkJobWithQuotas(b *testing.B) {
	const queue, batch = "team-0.jobs", 100
	for _, quotas := range []int{0, 1_000} {
		b.Run(fmt.Sprint(quotas), func(b *testing.B) {
			d := newDriver(b, b.TempDir())
			defer d.close()
			d.apply(createQueue(queue))
			for i := range quotas {
				d.apply(limitBytes(fmt.Sprintf("team-%d.", i), 1<<30))
			}
			sends := slices.Repeat([]*fsmpb.Command{send(queue, 1)}, batch)
			for b.Loop() {
				d.apply(sends...)
				deleted := d.apply(deleteReceived(queue, d.apply(receive(queue, batch))[0]))[0]
				if len(deleted.GetDelete().GetErrors()) != batch {
					b.Fatal(deleted)
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*batch), "ns/job")
		})
	}
}

// BenchmarkCountOlderMessages measures the log entries that count the bytes after the restore of an
// old backup. The total leaves out the pauses between them.
//
//	go test ./fsm -run '^$' -bench CountOlder -benchtime 1x -older-messages 10000000
func BenchmarkCountOlderMessages(b *testing.B) {
	var longest, total time.Duration
	entries := 0
	for b.Loop() {
		d := olderState(b, *olderMessages)
		forgetCounts(d.fsm)
		d.index++
		for ; d.fsm.Quotas().Counting; entries++ {
			d.now += queuestate.CountPauseMS
			start := time.Now()
			d.apply(tick())
			took := time.Since(start)
			longest, total = max(longest, took), total+took
		}
		if got := d.fsm.state.queues["q"].Rec.OpenBytes; got != int64(*olderMessages)*(limits.JobOverhead+256) {
			b.Fatalf("%d bytes were counted", got)
		}
		d.close()
	}
	b.ReportMetric(longest.Seconds()*1e3, "longest-ms")
	b.ReportMetric(total.Seconds()/float64(b.N), "total-s")
	b.ReportMetric(float64(entries/b.N), "entries")
}

// olderState returns a state with messages in the queue q, after a restart.
func olderState(b *testing.B, messages int) *driver {
	d, dir := &driver{tb: b}, b.TempDir()
	d.open(dir)
	d.apply(&fsmpb.Command{Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{
		Cluster: &fsmpb.Cluster{Level: MaxLevel}, Keys: &fsmpb.Keys{SigningKeys: []*fsmpb.SigningKey{{}}},
		AdminName: "admin", Member: modelMember("n"),
	}}}, createQueue("q"))
	for ; messages > 0; messages -= 1_000 {
		d.apply(send("q", min(messages, 1_000)))
	}
	d.close()
	d.open(dir)
	return d
}
