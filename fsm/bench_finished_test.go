package fsm

import (
	"flag"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

var benchFinished = flag.Int("finished", 100_000, "finished jobs in BenchmarkExpiryOfFinished")

var benchResult = strings.Repeat("r", 256)

// BenchmarkResults measures one send, receive and delete. Kept jobs pile up, and none expires.
func BenchmarkResults(b *testing.B) {
	for _, kind := range []struct {
		name, set, result string
		keepS             uint32
	}{{name: "plain"}, {name: "kept", result: benchResult, keepS: uint32(limits.MaxKeep / time.Second)}, {name: "member", set: "s"}} {
		b.Run(kind.name, func(b *testing.B) {
			d := newDriver(b, b.TempDir())
			b.Cleanup(d.close)
			d.apply(keepingQueue("q", kind.keepS), createSet("s", "q"))
			sends, receives, deletes := make([]*fsmpb.Command, cyclesPerEntry), make([]*fsmpb.Command, cyclesPerEntry), make([]*fsmpb.Command, cyclesPerEntry)
			for i := range sends {
				sends[i], receives[i] = sendMembers("q", kind.set, 1), receive("q", 1)
			}
			before := cpuTime(b)
			for b.Loop() {
				d.apply(sends...)
				for i, r := range d.apply(receives...) {
					if deletes[i] = deleteReceived("q", r); kind.result != "" {
						deletes[i].GetDeleteMessage().Results = []string{kind.result}
					}
				}
				d.apply(deletes...)
			}
			cycles := uint64(b.N * cyclesPerEntry)
			b.ReportMetric(float64(b.Elapsed())/float64(cycles), "ns/cycle")
			b.ReportMetric(float64(cpuTime(b)-before)/float64(cycles), "cpu-ns/cycle")
			if kept, members := d.fsm.FinishedJobs(), d.set("s").Done; kind.name != "plain" && kept+members != cycles {
				b.Errorf("after %d cycles, %d jobs are kept and %d members are done", cycles, kept, members)
			}
		})
	}
}

// BenchmarkExpiryOfFinished compares the heap for finished jobs with that for as many ready messages. Then all jobs expire at once, and
// leases expire while they are removed, in their own queue and in another one. A lease is on time if the first entry after its deadline
// ends it. Its wall time includes that entry.
//
//	go test ./fsm -run '^$' -bench ExpiryOfFinished -benchtime 1x -timeout 0 -finished 10000000
func BenchmarkExpiryOfFinished(b *testing.B) {
	for b.Loop() {
		for _, finish := range []bool{false, true} {
			before := liveHeap()
			d := newDriver(b, b.TempDir())
			d.apply(keepingQueue("same", 3_600), createQueue("other"))
			for n := 0; n < *benchFinished; n += 1_000 {
				batch := min(1_000, *benchFinished-n)
				if d.apply(send("same", batch)); finish {
					d.apply(finishReceived("same", d.apply(receive("same", batch))[0], benchResult))
				}
			}
			b.ReportMetric((liveHeap()-before)/1e6, map[bool]string{false: "ready-heap-MB", true: "finished-heap-MB"}[finish])
			if finish {
				d.expireFinished(b)
			}
			d.close()
		}
	}
}

func liveHeap() float64 {
	runtime.GC()
	runtime.GC() // pools keep their memory for one more cycle
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// expireFinished ticks until all finished jobs are gone. The first leases expire after the timer of the jobs, and others follow them.
func (d *driver) expireFinished(b *testing.B) {
	if n := d.fsm.FinishedJobs(); n != uint64(*benchFinished) {
		b.Fatalf("%d jobs are finished, want %d", n, *benchFinished)
	}
	queues := []string{"same", "other"}
	lease := func(queue string, seconds uint32) *fsmpb.Command {
		c := receive(queue, 1)
		c.GetReceiveMessage().VisibilityTimeoutS = &seconds
		return c
	}
	d.apply(send("same", 1), send("other", 1))
	var lateEntries [2]int
	var late [2]time.Duration
	var longest time.Duration
	first, start := d.index, time.Now()
	for seconds := uint32(7_200); d.fsm.FinishedJobs() > 0; seconds = 1 {
		d.apply(lease("same", seconds), lease("other", seconds))
		d.now += int64(seconds) * 1_000
		due := time.Now()
		for entries, waiting := 0, [2]bool{true, true}; waiting[0] || waiting[1]; entries++ {
			began := time.Now()
			d.apply()
			longest = max(longest, time.Since(began))
			for i, name := range queues {
				if waiting[i] && d.fsm.state.queues[name].Rec.Leased == 0 {
					waiting[i], lateEntries[i], late[i] = false, max(lateEntries[i], entries), max(late[i], time.Since(due))
				}
			}
		}
	}
	b.ReportMetric(time.Since(start).Seconds(), "expiry-s")
	b.ReportMetric(float64(d.index-first), "expiry-entries")
	b.ReportMetric(longest.Seconds()*1e3, "max-ms/entry")
	for i, name := range queues {
		b.ReportMetric(float64(lateEntries[i]), name+"-max-late-entries")
		b.ReportMetric(late[i].Seconds()*1e3, name+"-max-late-ms")
	}
}
