package fsm

import (
	"fmt"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// One key is replaced while its job runs, again and again. Each job outlasts the write buffer, and
// another job keeps the index from being empty. Ten times the runs should take ten times the CPU time.
func BenchmarkReplacementsOfOneKey(b *testing.B) {
	replace := func(key string) *fsmpb.Command {
		return sendAll("q", &fsmpb.NewMessage{Content: []byte("job"), Key: key, IfExists: fsmpb.IfExists_REPLACE})
	}
	cpuSeconds := func() float64 {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			b.Fatal(err)
		}
		return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
	}
	for _, runs := range []int{1_000, 10_000} {
		b.Run(fmt.Sprint(runs), func(b *testing.B) {
			used := 0.0
			for b.Loop() {
				d, create := newDriver(b, b.TempDir()), createQueue("q")
				create.GetCreateQueue().Settings.VisibilityTimeoutS = 43_200
				d.apply(create, replace("other"), receive("q", 1), replace("other"))
				used -= cpuSeconds()
				for range runs {
					running := d.apply(replace("busy"), receive("q", 1), replace("busy"))[1]
					d.fsm.View().Close()
					replacement := d.apply(deleteReceived("q", running), receive("q", 1))[1]
					d.apply(deleteReceived("q", replacement))
				}
				used += cpuSeconds()
				d.close()
			}
			b.ReportMetric(used/float64(b.N), "CPU-s/op")
		})
	}
}
