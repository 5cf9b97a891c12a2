package watchdog

import (
	"bufio"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestHangingCallIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, hung := time.Now(), make(chan time.Time, 2)
		Watch(5*time.Second, func() { hung <- time.Now() })
		if took := (<-hung).Sub(began); took != 5*time.Second {
			t.Errorf("noticed after %s", took)
		}
		stop := Watch(5*time.Second, func() { hung <- time.Now() })
		<-time.After(4999 * time.Millisecond)
		stop()
		<-time.After(time.Minute)
		if len(hung) != 0 {
			t.Error("a call that came back counts as hanging")
		}
	})
}

func TestCallHangsOnlyAfterItsLastProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var steps atomic.Uint64
		hung := make(chan time.Time, 1)
		WatchProgress(5*time.Second, steps.Load, func() { hung <- time.Now() })
		for range 10 {
			<-time.After(4 * time.Second)
			steps.Add(1)
		}
		last := time.Now()
		if took := (<-hung).Sub(last); took < 5*time.Second || took > 6*time.Second {
			t.Errorf("noticed %s after the last step", took)
		}
	})
}

// childVariable turns this test binary into the process that is suspended.
const childVariable = "WATCHDOG_CHILD"

const childLimit = 3 * time.Second

// watchInChild watches a call that returns when there is input.
func watchInChild() {
	hung, back := make(chan bool), make(chan bool)
	stop := Watch(childLimit, func() { hung <- true })
	os.Stdout.WriteString("watching\n")
	go func() {
		bufio.NewScanner(os.Stdin).Scan()
		back <- true
	}()
	select {
	case <-hung:
		os.Stdout.WriteString("hung\n")
	case <-back:
		stop()
		os.Stdout.WriteString("back\n")
	}
	os.Exit(0)
}
