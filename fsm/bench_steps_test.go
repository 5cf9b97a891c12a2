package fsm

import (
	"flag"
	"fmt"
	"io/fs"
	"path/filepath"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

var benchWaiting = flag.Int("waiting", 100_000, "jobs in BenchmarkWaitingJobs")

// BenchmarkWaitingJobs compares jobs that wait for a signal with jobs that their workers have delayed for as long. It reports the
// heap, how long no timer needs an entry, and the CPU time of an entry while they wait.
//
//	go test ./fsm -run '^$' -bench WaitingJobs -benchtime 1x -waiting 1000000
func BenchmarkWaitingJobs(b *testing.B) {
	for _, kind := range []string{"delayed", "waiting"} {
		b.Run(kind, func(b *testing.B) {
			for b.Loop() {
				before := liveHeap()
				d := newDriver(b, b.TempDir())
				d.delayJobs(*benchWaiting, map[string]*fsmpb.Wait{"waiting": {Kind: signalEntry, Name: "approval"}}[kind])
				d.now += time.Minute.Milliseconds() // the timer of the leases finds nothing
				d.apply()
				b.ReportMetric((liveHeap()-before)/1e6, "heap-MB")
				b.ReportMetric(float64(d.fsm.NextDue()-d.now)/float64(time.Hour.Milliseconds()), "hours-to-next-timer")
				const ticks = 10_000
				began := time.Now()
				for range ticks {
					d.apply()
				}
				b.ReportMetric(float64(time.Since(began))/ticks, "ns/empty-entry")
				d.close()
			}
		})
	}
}

// delayJobs fills the queue q with jobs that their workers have returned for three days. wait can be nil.
func (d *driver) delayJobs(jobs int, wait *fsmpb.Wait) {
	d.apply(createQueue("q"))
	for n := 0; n < jobs; n += 1_000 {
		batch := min(1_000, jobs-n)
		all := returnOf(receiptsOf(d.apply(send("q", batch), receive("q", batch))[1].GetReceive())).Returns
		for _, r := range all {
			r.DelayS, r.Wait = new(uint32(3*24*3_600)), wait
		}
		d.apply(returnJobs("q", all...))
	}
	if q := d.fsm.state.queues["q"].Rec; q.Delayed != uint64(jobs) || wait != nil && q.Steps.Waiting != q.Delayed {
		d.tb.Fatalf("the queue is %v", q)
	}
}

// BenchmarkStep measures the 50 steps with which jobs reach 100 or 1,000 steps. Each entry saves one step of each of 32 jobs.
func BenchmarkStep(b *testing.B) {
	const jobs, measured = 32, 50
	for _, steps := range []int{100, limits.MaxSteps} {
		b.Run(fmt.Sprint(steps), func(b *testing.B) {
			d := newDriver(b, b.TempDir())
			b.Cleanup(d.close)
			d.apply(createQueue("q"))
			var spent time.Duration
			for b.Loop() {
				received := d.apply(send("q", jobs), receive("q", jobs))[1]
				for i := range steps {
					var saves []*fsmpb.Command
					for _, r := range receiptsOf(received.GetReceive()) {
						saves = append(saves, saveStep("q", r, &fsmpb.Step{Name: fmt.Sprint("step ", i), Value: benchResult}))
					}
					before := cpuTime(b)
					if err := d.apply(saves...)[0].GetChangeVisibility().Errors[0]; err.Code != "" {
						b.Fatal(err)
					}
					if i >= steps-measured {
						spent += cpuTime(b) - before
					}
				}
				d.apply(deleteReceived("q", received))
			}
			b.ReportMetric(float64(spent)/float64(b.N*jobs*measured), "cpu-ns/step")
		})
	}
}

// BenchmarkRestart compares a job after 1,000 restarts with one after 100,000. Each turn has a
// signal and a step. It reports the next 5,000 turns, the stored records, their files and the heap.
func BenchmarkRestart(b *testing.B) {
	const measured = 5_000
	for _, restarts := range []int{1_000, 100_000} {
		b.Run(fmt.Sprint(restarts), func(b *testing.B) {
			for b.Loop() {
				heap, dir := liveHeap(), b.TempDir()
				d := newDriver(b, dir)
				d.apply(createQueue("q"), send("q", 1))
				d.restartJob(restarts)
				before := cpuTime(b)
				d.restartJob(measured)
				b.ReportMetric(float64(cpuTime(b)-before)/measured, "cpu-ns/turn")
				b.ReportMetric((liveHeap()-heap)/1e6, "heap-MB")
				stored := 0
				lower, upper := store.State()
				d.fsm.store.Scan(lower, upper, func(key, value []byte) bool {
					stored += len(key) + len(value)
					return true
				})
				b.ReportMetric(float64(stored), "record-bytes")
				d.close()
				b.ReportMetric(bytesOfFiles(b, dir), "disk-bytes")
			}
		})
	}
}

func (d *driver) restartJob(turns int) {
	for range turns {
		r := receiptsOf(d.apply(signalJob("q", &fsmpb.Receipt{Number: 1}, "s", ""), receive("q", 1))[1].GetReceive())[0]
		d.apply(saveStep("q", r, &fsmpb.Step{Name: "page", Value: benchResult}))
		restart := &fsmpb.MessageReturn{Receipt: r, Restart: &fsmpb.Restart{Body: fmt.Sprint(r.Delivery)}}
		if err := d.apply(returnJobs("q", restart))[0].GetReturn().Messages[0].Error; err != nil {
			d.tb.Fatal(err)
		}
	}
}

func bytesOfFiles(b *testing.B, dir string) (bytes float64) {
	err := filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			bytes += float64(info.Size())
		}
		return err
	})
	if err != nil {
		b.Fatal(err)
	}
	return bytes
}
