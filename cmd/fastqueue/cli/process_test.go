package cli

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestSecondSignalWaitsForCleanup(t *testing.T) {
	tests := []struct {
		name    string
		awaited bool
		third   bool
		want    time.Duration // from the second signal to the end
	}{
		{"nobody asks", false, false, 0},
		{"a verb asks", true, false, hurryLimit},
		{"a third signal", true, true, sameStopTime},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				signals, ended := make(chan os.Signal, 3), make(chan int, 1)
				ctx := UntilStopped(signals, func(code int) { ended <- code })
				if tc.awaited {
					Hurried(ctx)
				}
				signals <- os.Interrupt
				<-ctx.Done()
				time.Sleep(sameStopTime / 2)
				signals <- os.Interrupt // the same stop
				time.Sleep(2 * hurryLimit)
				if len(ended) > 0 {
					t.Fatal("the first stop ended the process")
				}
				start := time.Now()
				signals <- os.Interrupt
				signals <- os.Interrupt // the same stop
				if tc.third {
					time.Sleep(sameStopTime)
					signals <- os.Interrupt
				}
				if code := <-ended; code != ExitFailed || time.Since(start) != tc.want {
					t.Errorf("ended with %d after %s, want %d after %s", code, time.Since(start), ExitFailed, tc.want)
				}
			})
		})
	}
	if Hurried(context.Background()) != nil {
		t.Error("a context without signals has a channel for the second one")
	}
}
