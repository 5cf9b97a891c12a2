package fsm

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// servedGroups opens a queue in which each group has had one delivery and has one more ready message. It also returns by how much
// the heap has grown.
func servedGroups(b *testing.B, groups int, limit uint32) (d *driver, heap float64) {
	before := heapBytes()
	d = openGroups(b, 2*groups, groups)
	d.apply(updateQueue(&fsmpb.UpdateQueue{Name: "q", MaxPerPeriodPerGroup: &limit, RatePeriodS: new(uint32(3_600))}))
	for range groups / 1_000 {
		d.apply(deleteReceived("q", d.apply(receive("q", 1_000))[0]))
	}
	return d, float64(heapBytes() - before)
}

// BenchmarkGroupsAtTheirRate measures the entries that deliver another group's job: while 100,000 groups are at their rate limit, and
// while all of them become due. It compares the heap with that of as many groups without a limit.
func BenchmarkGroupsAtTheirRate(b *testing.B) {
	const groups = 100_000
	var plainHeap, heap float64
	var limited, due []time.Duration
	for b.Loop() {
		_, plainHeap = servedGroups(b, groups, 0)
		var d *driver
		d, heap = servedGroups(b, groups, 1)
		other := 0
		deliver := func() time.Duration {
			other++
			job := sendToGroup("q", fmt.Sprint("other-", other), 1)
			job.GetSendMessage().Messages[0].Priority = 1 // groups that are due again have earlier turns
			start := time.Now()
			r := d.apply(job, receive("q", 1))
			took := time.Since(start)
			if got := only(r[1].GetReceive().Deliveries); got.GetNumber() != r[0].GetSend().First {
				b.Fatalf("the receive returned %v", got)
			}
			d.apply(deleteReceived("q", r[1]))
			return took
		}
		for range 400 {
			limited = append(limited, deliver())
		}
		if ready, _ := d.fsm.ReadyMessages("q"); ready != 0 {
			b.Fatalf("%d groups are not at their limit", ready)
		}
		for d.now += 2 * time.Hour.Milliseconds(); d.fsm.NextDue() <= d.now; {
			due = append(due, deliver())
		}
	}
	for name, took := range map[string][]time.Duration{"limited": limited, "due": due} {
		slices.Sort(took)
		b.ReportMetric(took[len(took)/2].Seconds()*1e3, name+"-median-ms")
		b.ReportMetric(took[len(took)*99/100].Seconds()*1e3, name+"-p99-ms")
		b.ReportMetric(took[len(took)-1].Seconds()*1e3, name+"-max-ms")
	}
	b.ReportMetric(heap/1e6, "heap-MB")
	b.ReportMetric(heap/plainHeap, "heap/plain")
}

func bytesIn(b *testing.B, dir string) (n float64) {
	err := filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if info, err := entry.Info(); err == nil && !entry.IsDir() { // a compaction may have deleted it
			n += float64(info.Size())
		}
		return nil
	})
	if err != nil {
		b.Fatal(err)
	}
	return n
}

// BenchmarkReplacements replaces the job of one key a million times, and reports how the disk and the heap have grown since the first
// 10,000. It flushes as snapshots do.
func BenchmarkReplacements(b *testing.B) {
	for _, older := range []string{"ready", "delayed", "leased"} {
		b.Run(older, func(b *testing.B) {
			dir := b.TempDir()
			d := newDriver(b, dir)
			defer d.close()
			job := sendAll("q", &fsmpb.NewMessage{Content: make([]byte, 256), Key: "k", IfExists: fsmpb.IfExists_REPLACE})
			if older == "delayed" {
				job.GetSendMessage().Messages[0].DelayS = new(uint32(3_600))
			}
			d.apply(createQueue("q"), updateQueue(&fsmpb.UpdateQueue{Name: "q", VisibilityTimeoutS: new(uint32(43_200))}), job)
			if older == "leased" {
				d.apply(receive("q", 1))
			}
			replace := func(times int) (disk, heap float64) {
				for i := range times / 100 {
					if d.apply(slices.Repeat([]*fsmpb.Command{job}, 100)...); i%100 == 99 {
						d.snapshot()
					}
				}
				return bytesIn(b, dir), float64(heapBytes())
			}
			firstDisk, firstHeap := replace(10_000)
			disk, heap, records := firstDisk, firstHeap, d.recount()
			for b.Loop() {
				disk, heap = replace(1_000_000)
			}
			if now := d.recount(); now != records {
				b.Fatalf("the state has %+v, and had %+v", now, records)
			}
			b.ReportMetric(firstDisk/1e3, "disk-before-kB")
			b.ReportMetric(disk/1e3, "disk-after-kB")
			b.ReportMetric(firstHeap/1e3, "heap-before-kB")
			b.ReportMetric(heap/1e3, "heap-after-kB")
		})
	}
}

// snapshot makes the state durable, as Raft does from time to time.
func (d *driver) snapshot() {
	snapshot, err := d.fsm.Snapshot()
	if err != nil {
		d.tb.Fatal(err)
	}
	defer snapshot.Release()
	p := d.fsm.Position()
	sink, err := d.fsm.Snapshots().Create(raft.SnapshotVersionMax, p.Index, p.Term, p.Configuration, p.ConfigurationIndex, nil)
	if err == nil {
		err = errors.Join(snapshot.Persist(sink), sink.Close())
	}
	if err != nil {
		d.tb.Fatal(err)
	}
}
