package fsm

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func queueNames(n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprint("queue-", i)
	}
	return names
}

// heapBytes is the memory that is in use after a garbage collection.
func heapBytes() int {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// receiveAfterRestart fills queues with one message each, restarts, receives from each, and returns what that added to the heap.
func receiveAfterRestart(tb testing.TB, queues int) (heap int) {
	dir, names := tb.TempDir(), queueNames(queues)
	d := newDriver(tb, dir)
	d.applyEach(names, createQueue)
	d.applyEach(names, func(queue string) *fsmpb.Command { return send(queue, 1) })
	d.close()
	d.open(dir)
	defer d.close()
	before := heapBytes()
	for i, r := range d.applyEach(names, func(queue string) *fsmpb.Command { return receive(queue, 1) }) {
		if n := len(r.GetReceive().Deliveries); n != 1 {
			tb.Fatalf("%s returned %d messages, want 1", names[i], n)
		}
	}
	return heapBytes() - before
}

func TestManySmallQueuesUseLittleMemory(t *testing.T) {
	const queues, limit = 5_000, 4 << 10
	if heap := receiveAfterRestart(t, queues) / queues; heap > limit {
		t.Errorf("a receive of the only message added %d bytes to the heap for each queue, want at most %d", heap, limit)
	}
}

// BenchmarkManyQueues measures one receive from each of 100,000 queues after a restart.
func BenchmarkManyQueues(b *testing.B) {
	for b.Loop() {
		b.ReportMetric(float64(receiveAfterRestart(b, limits.MaxQueues))/(1<<20), "heap-MiB")
	}
}

// BenchmarkReadAfterQueueDeletes creates and deletes queues with one message each, then measures one more and a read.
func BenchmarkReadAfterQueueDeletes(b *testing.B) {
	for _, queues := range []int{1_000, 100_000} {
		b.Run(fmt.Sprintf("queues=%d", queues), func(b *testing.B) {
			d := openBench(b, 0)
			use := func(names []string) {
				d.applyEach(names, createQueue)
				d.applyEach(names, func(queue string) *fsmpb.Command { return send(queue, 1) })
				d.applyEach(names, deleteQueue)
			}
			for range queues / 1_000 {
				use(queueNames(1_000))
			}
			for b.Loop() {
				use(queueNames(1))
				v := d.fsm.View()
				v.Members()
				v.Close()
			}
		})
	}
}
