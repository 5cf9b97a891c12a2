package fsm

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// BenchmarkPausedGroups compares the CPU time of the jobs of one other group beside 10,000 and
// 100,000 paused groups with ready jobs.
func BenchmarkPausedGroups(b *testing.B) {
	queues := []*driver{openPausedGroups(b, 10_000), openPausedGroups(b, 100_000)}
	var took [2]time.Duration
	for b.Loop() {
		for i, d := range queues {
			before := cpuTime(b)
			for range 100 {
				d.apply(sendToGroup("q", "active", 10))
				d.apply(deleteReceived("q", d.apply(receive("q", 10))[0]))
			}
			took[i] += cpuTime(b) - before
		}
	}
	b.ReportMetric(float64(took[0].Nanoseconds())/float64(b.N*1000), "cpu-ns/job")
	b.ReportMetric(float64(took[1])/float64(took[0]), "many/few")
}

func openPausedGroups(b *testing.B, groups int) *driver {
	d := openGroups(b, groups, groups)
	for range groups / 100 {
		var returns []*fsmpb.MessageReturn
		for _, r := range receiptsOf(d.apply(receive("q", 100))[0].GetReceive()) {
			returns = append(returns, &fsmpb.MessageReturn{Receipt: r, Pause: &fsmpb.PauseRequest{Group: true, Seconds: 86_400}})
		}
		d.apply(returnJobs("q", returns...))
	}
	if paused := d.fsm.state.queues["q"].Rec.PausedReady; paused != uint64(groups) {
		b.Fatalf("%d of %d jobs are paused", paused, groups)
	}
	return d
}
