package fsm

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

// openBench opens a state machine whose queue q has ready messages.
func openBench(b *testing.B, waiting int) *driver {
	d := newDriver(b, b.TempDir())
	b.Cleanup(d.close)
	d.apply(createQueue("q"))
	for sent := 0; sent < waiting; sent += 1_000 {
		d.apply(send("q", min(1_000, waiting-sent)))
	}
	return d
}

const cyclesPerEntry = 64

// cycles sends, receives and deletes cyclesPerEntry messages in three entries.
func (d *driver) cycles() {
	sends, receives, deletes := make([]*fsmpb.Command, cyclesPerEntry), make([]*fsmpb.Command, cyclesPerEntry), make([]*fsmpb.Command, cyclesPerEntry)
	for i := range sends {
		sends[i], receives[i] = send("q", 1), receive("q", 1)
	}
	d.apply(sends...)
	for i, r := range d.apply(receives...) {
		deletes[i] = deleteReceived("q", r)
	}
	d.apply(deletes...)
}

// BenchmarkCycle measures one send, receive and delete inside the state machine. It alternates
// between an empty queue and a queue with a backlog, and prints the ratio and the longest entry.
func BenchmarkCycle(b *testing.B) {
	for _, waiting := range []int{100_000, 10_000_000} {
		b.Run(fmt.Sprintf("waiting=%d", waiting), func(b *testing.B) {
			queues := []*driver{openBench(b, 0), openBench(b, waiting)}
			var took [2]time.Duration
			var samples [2][]time.Duration
			b.ResetTimer()
			for range b.N {
				for i, q := range queues {
					start := time.Now()
					q.cycles()
					samples[i] = append(samples[i], time.Since(start))
					took[i] += samples[i][len(samples[i])-1]
				}
			}
			for i, name := range []string{"empty", "full"} {
				slices.Sort(samples[i])
				b.ReportMetric(float64(took[i].Nanoseconds())/float64(b.N*cyclesPerEntry), name+"-ns/cycle")
				b.ReportMetric(float64(samples[i][len(samples[i])-1].Microseconds())/3, name+"-max-us/entry")
			}
			b.ReportMetric(float64(took[1])/float64(took[0]), "full/empty")
		})
	}
}

// BenchmarkBacklog measures one send to a queue without consumers.
func BenchmarkBacklog(b *testing.B) {
	q := openBench(b, 0)
	sends := make([]*fsmpb.Command, cyclesPerEntry)
	for i := range sends {
		sends[i] = send("q", 1)
	}
	b.ReportAllocs()
	for b.Loop() {
		q.apply(sends...)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*cyclesPerEntry), "ns/send")
}

// BenchmarkPrincipal compares sends with an access token and sends with an API key. An entry has 64
// sends and uses one key, or a different key for each send.
func BenchmarkPrincipal(b *testing.B) {
	q := openBench(b, 0)
	var keys []*fsmpb.Principal
	for i := range 1_000 {
		hash := hashOf(fmt.Sprint("key", i))
		q.apply(&fsmpb.Command{Op: &fsmpb.Command_CreateApiKey{CreateApiKey: &fsmpb.CreateAPIKey{
			Name: "k", Hash: hash, Can: []*fsmpb.Right{{Verb: fsmpb.Verb_SEND, Pattern: rights.AnyQueue}},
		}}})
		keys = append(keys, &fsmpb.Principal{ApiKey: hash})
	}
	sends := make([]*fsmpb.Command, cyclesPerEntry)
	for i := range sends {
		sends[i] = send("q", 1)
	}
	login := q.apply(&fsmpb.Command{Op: &fsmpb.Command_Login{Login: &fsmpb.Login{User: &fsmpb.Principal{User: 1, Version: 1}}}})[0].GetFamily()
	var samples [3][]time.Duration
	b.ResetTimer()
	for n := range b.N {
		for i, sender := range [][]*fsmpb.Principal{{{User: 1, Version: 1, Family: login.Id}}, keys[:1], keys[n*cyclesPerEntry%900:][:cyclesPerEntry]} {
			start := time.Now()
			q.applyAs(sender, sends...)
			samples[i] = append(samples[i], time.Since(start))
		}
	}
	for i, name := range []string{"token", "one-key", "many-keys"} {
		slices.Sort(samples[i])
		b.ReportMetric(float64(samples[i][len(samples[i])/2].Nanoseconds())/cyclesPerEntry, name+"-ns/send")
	}
}

// BenchmarkBatches measures a send, a receive and a delete of each message, in batches of different
// sizes. Messages live for a while, and a backlog stays in the queue.
func BenchmarkBatches(b *testing.B) {
	for _, size := range []int{1, 10, 100, 1_000} {
		b.Run(fmt.Sprintf("size=%d", size), func(b *testing.B) {
			const backlog, perEntry = 0, 1_600
			q := openBench(b, backlog)
			commands := max(1, perEntry/size)
			var received []*fsmpb.Result
			b.ReportAllocs()
			before := cpuTime(b)
			for b.Loop() {
				sends, receives := make([]*fsmpb.Command, commands), make([]*fsmpb.Command, commands)
				for i := range sends {
					sends[i], receives[i] = send("q", size), receive("q", size)
				}
				var deletes []*fsmpb.Command
				for _, r := range received {
					deletes = append(deletes, deleteReceived("q", r))
				}
				q.apply(sends...)
				received = q.apply(receives...)
				q.apply(deletes...)
			}
			b.ReportMetric(float64(cpuTime(b)-before)/float64(b.N*commands*size), "cpu-ns/message")
		})
	}
}

// cpuTime returns the CPU time of the process, which other processes affect less than the elapsed
// time.
func cpuTime(tb testing.TB) time.Duration {
	tb.Helper()
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		tb.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
