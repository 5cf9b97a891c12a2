package fsm

import (
	"fmt"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// BenchmarkTopic compares a send to a topic with ten subscribers against one send to each of ten queues. It alternates between
// them, and reports the CPU time for the ten messages.
func BenchmarkTopic(b *testing.B) {
	const subscribers, entries = 10, 20
	topic := createQueue("t")
	topic.GetCreateQueue().Settings = &fsmpb.QueueSettings{Topic: 1, DeduplicationWindowS: 300}
	d := openBench(b, 0)
	d.apply(topic)
	var names []string
	for i := range subscribers {
		names = append(names, fmt.Sprint("q", i))
	}
	d.applyEach(names, func(name string) *fsmpb.Command {
		c := createQueue(name)
		c.GetCreateQueue().Settings.Topics = []string{"t"}
		return c
	})
	// Both kinds of entries are encoded before the measurement, and store the same number of messages.
	var commands [2][][]byte
	add := func(kind int, c *fsmpb.Command) {
		c.Principal = &fsmpb.Principal{User: 1, Version: 1}
		commands[kind] = append(commands[kind], encode(c))
	}
	for range cyclesPerEntry / 2 {
		add(0, send("t", 1))
		for _, name := range names {
			add(1, send(name, 1))
		}
	}
	var spent [2]time.Duration
	for b.Loop() {
		for kind := range commands {
			entry, before := encode(&fsmpb.Entry{NowMs: d.now, Commands: commands[kind]}), cpuTime(b)
			for range entries {
				d.applyEntry(entry)
			}
			spent[kind] += cpuTime(b) - before
		}
	}
	sends := b.N * entries * len(commands[0])
	if got := d.fsm.state.queues["q0"].Rec.Ready; got != uint64(2*sends) {
		b.Fatalf("a subscriber has %d messages, want %d", got, 2*sends)
	}
	b.ReportMetric(float64(spent[0])/float64(sends), "cpu-ns/publish")
	b.ReportMetric(float64(spent[1])/float64(sends), "cpu-ns/ten-sends")
	b.ReportMetric(float64(spent[0])/float64(spent[1]), "topic/sends")
}
