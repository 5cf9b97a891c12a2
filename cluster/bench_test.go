package cluster

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// BenchmarkBurst sends 1,000 messages at once through three idle nodes, 20 times, and reports the
// percentiles of all sends.
func BenchmarkBurst(b *testing.B) {
	for _, logStore := range []string{"bolt", "wal"} {
		b.Run(logStore, func(b *testing.B) {
			c := newTestCluster(b, logStore, 3, nil)
			c.createQueue(0, "q")
			var mu sync.Mutex
			var took []time.Duration
			for b.Loop() {
				for range 20 {
					time.Sleep(200 * time.Millisecond) // the idle time
					var all sync.WaitGroup
					for i := range 1_000 {
						all.Go(func() {
							start := time.Now()
							c.send(i%3, "q", "job")
							mu.Lock()
							defer mu.Unlock()
							took = append(took, time.Since(start))
						})
					}
					all.Wait()
				}
			}
			slices.Sort(took)
			b.ReportMetric(float64(took[len(took)/2].Microseconds())/1000, "p50-ms")
			b.ReportMetric(float64(took[len(took)*99/100].Microseconds())/1000, "p99-ms")
		})
	}
}

// BenchmarkSendsBesideATopic sends to a queue, one job after the other, while batches of 160 events go
// to 100 subscribers. The sends should have the same rate beside small events as beside larger ones.
func BenchmarkSendsBesideATopic(b *testing.B) {
	c := newTestCluster(b, "wal", 1, nil)
	c.createQueue(0, "q")
	create := func(name string, s *fsmpb.QueueSettings) {
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: name, Settings: s}}})
	}
	create("topic", &fsmpb.QueueSettings{Topic: 1, DeduplicationWindowS: 300})
	for i := range 100 {
		create(fmt.Sprint("subscriber", i), &fsmpb.QueueSettings{Topics: []string{"topic"}, MaxLength: 1_000_000, VisibilityTimeoutS: 30})
	}
	sizes := [...]int{30, 300}
	var sends, seconds [len(sizes)]float64
	for b.Loop() {
		for i, size := range sizes {
			publish := sendCommand("topic", strings.Repeat("x", size))
			publish.GetSendMessage().Messages = slices.Repeat(publish.GetSendMessage().Messages, 160)
			began := time.Now()
			var isDone atomic.Bool
			go func() {
				defer isDone.Store(true)
				for range 4 {
					c.propose(0, proto.CloneOf(publish))
				}
			}()
			for ; !isDone.Load(); sends[i]++ {
				c.send(0, "q", "job")
			}
			seconds[i] += time.Since(began).Seconds()
		}
	}
	for i, size := range sizes {
		b.ReportMetric(sends[i]/seconds[i], fmt.Sprintf("sends/s-beside-%dB", size))
	}
}
