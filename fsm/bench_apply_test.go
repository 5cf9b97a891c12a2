package fsm

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// applyLoad is a stream with 10,000 jobs in each second of virtual time.
type applyLoad struct {
	name        string
	windowS     uint32 // 0: jobs have no keys
	maxFinished uint64 // 0: jobs are not kept
	once        bool

	d                *driver
	operations       uint64
	running          []*fsmpb.Receipt
	applied, longest time.Duration // CPU time of the applying thread
}

const applyLoadJobs = 100 // in each log entry

// BenchmarkApplyLoop measures the CPU time for the send, delivery and acknowledgement of a job.
// loop-ns/job counts the applying thread. process-ns/job adds Pebble, the garbage collector and the
// benchmark itself. One iteration is a second of virtual time.
//
//	go test ./fsm -run '^$' -bench ApplyLoop -benchtime 10x
func BenchmarkApplyLoop(b *testing.B) {
	ballast := make([]byte, 64<<20) // a node also collects after this much garbage
	defer runtime.KeepAlive(ballast)
	for _, load := range []applyLoad{
		{name: "plain"},
		{name: "keys", windowS: 3_600},
		{name: "expiring", windowS: 3},
		{name: "trimmed", maxFinished: 50_000},
		{name: "both", windowS: 3, maxFinished: 50_000},
		{name: "once", windowS: 3, maxFinished: 50_000, once: true},
		{name: "once-app", windowS: 3_600, maxFinished: 50_000, once: true},
	} {
		b.Run(load.name, func(b *testing.B) { load.measure(b) })
	}
}

func (l applyLoad) measure(b *testing.B) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	l.d = newDriver(b, b.TempDir())
	defer l.d.close()
	create := createKeyed("q", l.windowS)
	if settings := create.GetCreateQueue().Settings; l.maxFinished > 0 {
		settings.KeepFinishedS, settings.MaxFinished = 3_600, l.maxFinished
	}
	l.d.apply(create)
	for range 5 {
		l.second(b)
	}
	l.d.snapshot()
	l.applied, l.longest = 0, 0
	before := cpuTime(b)
	for b.Loop() {
		l.second(b)
	}
	jobs := float64(b.N * 10_000)
	b.ReportMetric(float64(l.applied)/jobs, "loop-ns/job")
	b.ReportMetric(float64(cpuTime(b)-before)/jobs, "process-ns/job")
	b.ReportMetric(l.longest.Seconds()*1e3, "max-ms/entry")
	q := l.d.fsm.state.queues["q"].Rec
	if q.Ready > 0 || !l.once && q.Keys > uint64(l.windowS+2)*10_000 || q.Finished.GetCount() != l.maxFinished {
		b.Errorf("the queue is not in a steady state: %v", q)
	}
}

func (l *applyLoad) second(b *testing.B) {
	for range 10_000 / applyLoadJobs {
		entry := l.nextEntry()
		before := threadTime(b)
		results := l.d.applyEntry(entry)
		took := threadTime(b) - before
		l.applied, l.longest = l.applied+took, max(l.longest, took)
		l.running = receiptsOf(results[2].GetReceive())
		if leases := l.d.fsm.state.queues["q"].Rec.Leased; leases != applyLoadJobs {
			b.Fatalf("%d jobs are leased after %v", leases, results)
		}
	}
}

// nextEntry acknowledges the running jobs, and sends and receives new ones.
func (l *applyLoad) nextEntry() []byte {
	l.d.now += applyLoadJobs / 10
	sends := &fsmpb.Part{Session: "producer", Queue: "q", LowestOpen: l.operations + 1}
	acks := &fsmpb.Part{Session: "worker", Queue: "q", LowestOpen: l.operations + 1}
	content := make([]byte, 256)
	for i := range applyLoadJobs {
		l.operations++
		job := &fsmpb.NewMessage{Content: content}
		if l.windowS > 0 {
			job.Key = fmt.Sprintf("order-%016x", l.operations*0x9e3779b97f4a7c15) // in no order
		}
		if l.once {
			job.IfExists, job.NeedsLevel_4 = fsmpb.IfExists_ONCE, true
		}
		sends.Operations = append(sends.Operations, &fsmpb.Operation{Number: l.operations, TimeMs: l.d.now, Send: job})
		if i < len(l.running) {
			ack := &fsmpb.Operation{Number: l.operations, TimeMs: l.d.now, Delete: l.running[i]}
			if l.maxFinished > 0 {
				ack.Result = `{"ok":true}`
			}
			acks.Operations = append(acks.Operations, ack)
		}
	}
	poll := receive("q", applyLoadJobs)
	poll.GetReceiveMessage().Pushed, poll.GetReceiveMessage().Worker = true, "worker-1"
	entry := &fsmpb.Entry{NowMs: l.d.now}
	for _, c := range []*fsmpb.Command{
		{Op: &fsmpb.Command_Merged{Merged: &fsmpb.Merged{Parts: []*fsmpb.Part{acks}}}},
		{Op: &fsmpb.Command_MergedSends{MergedSends: &fsmpb.Merged{Parts: []*fsmpb.Part{sends}}}},
		poll,
	} {
		c.Principal = &fsmpb.Principal{User: 1, Version: 1}
		entry.Commands = append(entry.Commands, encode(c))
	}
	return encode(entry)
}

func threadTime(tb testing.TB) time.Duration {
	var used unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &used); err != nil {
		tb.Fatal(err)
	}
	return time.Duration(used.Nano())
}
