package fsm

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// updateOf updates the settings of a queue.
func updateOf(u *fsmpb.UpdateQueue) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_UpdateQueue{UpdateQueue: u}}
}

func (d *driver) queue(name string) *fsmpb.Queue { return d.fsm.state.queues[name].Rec }

// TestRetentionDelaysNoOtherQueue checks that leases of another queue expire in time while a queue has many expired messages.
func TestRetentionDelaysNoOtherQueue(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	d.apply(createQueue("many"), createQueue("few"))
	for range 10 {
		d.apply(send("many", 1_000))
	}
	d.apply(send("few", 1))
	d.apply(receive("few", 1))
	d.apply(updateOf(&fsmpb.UpdateQueue{Name: "many", RetentionS: proto.Uint32(60)}))
	d.now += 60_000
	d.apply(tick())
	if n, _ := d.fsm.ReadyMessages("few"); n != 1 {
		t.Error("the lease has not expired within an entry after its time")
	}
	if expired := d.queue("many").Expired; expired < 500 || expired > 1_100 {
		t.Errorf("one entry has deleted %d expired messages, want about 1,000", expired)
	}
	entries := 1
	for ; d.fsm.NextDue() <= d.now; entries++ {
		d.apply(tick())
	}
	if q := d.queue("many"); q.Ready != 0 || q.Expired != 10_000 || entries > 12 {
		t.Errorf("after %d entries, %d messages are ready and %d expired", entries, q.Ready, q.Expired)
	}
}

// TestRetentionReadsFewBytes checks that an entry reads about 1 MiB of contents, however large the expired messages are.
func TestRetentionReadsFewBytes(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	d.apply(createQueue("q"))
	for range 20 {
		large := send("q", 1)
		large.GetSendMessage().Messages[0].Content = make([]byte, 300_000)
		d.apply(large)
	}
	d.apply(updateOf(&fsmpb.UpdateQueue{Name: "q", RetentionS: proto.Uint32(60)}))
	d.now += 60_000
	d.apply(tick())
	if expired := d.queue("q").Expired; expired < 3 || expired > 4 {
		t.Errorf("one entry has deleted %d messages of 300 kB, want 3 or 4", expired)
	}
}

// TestRetentionSkipsDeadMessagesOnce checks that dead messages at the front of a queue are not read again for each later message,
// not even after a restart.
func TestRetentionSkipsDeadMessagesOnce(t *testing.T) {
	dir := t.TempDir()
	d := newDriver(t, dir)
	defer func() { d.close() }()
	const letters = 2_000
	d.apply(&fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{
		Name: "q", Settings: &fsmpb.QueueSettings{MaxLength: unlimited, MaxAttempts: 1, RetentionS: 3_600},
	}}})
	d.apply(send("q", letters))
	d.apply(receive("q", letters)) // all die, because the visibility timeout is 0
	d.now += 1_800_000
	d.apply(send("q", 10))
	d.now += 1_800_000
	entries := 0
	for ; d.fsm.NextDue() <= d.now; entries++ {
		d.apply(tick())
	}
	if entries < letters/maxDuePerEntry || entries > letters/maxDuePerEntry+2 {
		t.Errorf("%d entries have looked at %d dead messages", entries, letters)
	}
	d.close()
	d.open(dir)
	d.now += 1_800_000
	d.apply(tick())
	if q := d.queue("q"); q.Dead != letters || q.Ready != 0 || q.Expired != 10 {
		t.Errorf("%d messages are dead, %d ready, and %d have expired", q.Dead, q.Ready, q.Expired)
	}
}

// BenchmarkRetention deletes a million expired messages. It measures the longest time by which this delays another queue.
func BenchmarkRetention(b *testing.B) {
	const messages = 1_000_000
	var total, worst time.Duration
	for b.Loop() {
		d := openBench(b, 0)
		d.apply(createQueue("other"))
		for range messages / 1_000 {
			d.apply(send("q", 1_000))
		}
		d.apply(updateOf(&fsmpb.UpdateQueue{Name: "q", RetentionS: proto.Uint32(3_600)}))
		d.now += 3_600_000
		start := time.Now()
		for more := true; more; more = d.fsm.NextDue() <= d.now {
			entry := time.Now()
			d.apply(send("other", 1))
			worst = max(worst, time.Since(entry))
		}
		total += time.Since(start)
		if q := d.queue("q"); q.Ready != 0 {
			b.Fatalf("%d messages have not expired", q.Ready)
		}
	}
	b.ReportMetric(worst.Seconds()*1000, "worst-ms")
	b.ReportMetric(total.Seconds()/float64(b.N), "s/million")
}
