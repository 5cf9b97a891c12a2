package logbuffer

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestBlockedOutputDropsOnlyWhatDoesNotFit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, pipe := io.Pipe()
		o, began := &Buffer{To: pipe}, time.Now()
		const lineBytes, surplus = 1024, 10
		const kept = 1 + outputBufferBytes/lineBytes // the first line is being written
		var want strings.Builder
		for i := range kept {
			fmt.Fprintf(io.MultiWriter(o, &want), "%*d\n", lineBytes-1, i)
		}
		for range surplus {
			fmt.Fprintln(o, "one too many")
		}
		fmt.Fprintln(io.MultiWriter(o, &want), "[ERROR] fastqueue: stopping the process: reason=disk")
		if waited := time.Since(began); waited > outputPatience || o.Flush(time.Second) {
			t.Errorf("the writes took %s, or the flush succeeded without a reader", waited)
		}

		go func() {
			o.Flush(time.Hour)
			pipe.Close()
		}()
		got, _ := io.ReadAll(reader)
		if string(got) != want.String() || o.Dropped.Load() != surplus {
			t.Errorf("got %d of %d bytes, and %d lines are dropped", len(got), want.Len(), o.Dropped.Load())
		}
		if _, err := fmt.Fprintln(o, "to a closed pipe"); err != nil || !o.Flush(time.Hour) || o.Dropped.Load() != surplus+1 {
			t.Errorf("a failed write returns %v, and %d lines are dropped", err, o.Dropped.Load())
		}
	})
}
