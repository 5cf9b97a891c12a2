package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// sleepyFile takes a fixed time for each read.
type sleepyFile struct {
	vfs.File
	delay time.Duration
}

func (f sleepyFile) ReadAt(p []byte, _ int64) (int, error) {
	time.Sleep(f.delay)
	return len(p), nil
}

func TestReadWaits(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name              string
		read, batch, idle time.Duration
		want              uint32
	}{
		{"each batch waits for a slow read", 100 * time.Millisecond, 101 * time.Millisecond, 99 * time.Millisecond, 50},
		{"a busy node has a fast disk", time.Millisecond, 2 * time.Millisecond, 0, 0},
		{"a backup reads slowly while batches pass", 100 * time.Millisecond, time.Millisecond, 100 * time.Millisecond, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &Replica{}
			file := timedFile{sleepyFile{delay: test.read}, &r.readWaits}
			for began := time.Now(); time.Since(began) < 19900*time.Millisecond; time.Sleep(test.idle) {
				r.readWaits.batch.Add(1)
				for range 3 {
					go func() { _, _ = file.ReadAt(nil, 0) }()
				}
				time.Sleep(test.batch)
				r.readWaits.batch.Add(1)
			}
			// The present second has just begun, so nine full ones count.
			if got := r.ReadWaitPercent(); got != test.want*9/10 {
				t.Errorf("%s: %d %%, want %d %%", test.name, got, test.want*9/10)
			}
			time.Sleep(readWaitSeconds * time.Second)
			if got := r.ReadWaitPercent(); got != 0 {
				t.Errorf("%s: %d %% after ten quiet seconds", test.name, got)
			}
		})
	}
}
