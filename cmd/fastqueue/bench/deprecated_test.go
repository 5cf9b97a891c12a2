package bench

import (
	"fmt"
	"strings"
	"testing"
)

func TestModeBatchSendsTenMessagesInEachOperation(t *testing.T) {
	q := &fakeQueue{lose: 3}
	out, err := testBench(t, q, &Options{Mode: ModeBatch, Callers: 2, HTTP: true})
	var operations int
	_, line, _ := strings.Cut(out, "\nbatch")
	if _, err := fmt.Sscan(line, &operations); err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	want := fmt.Sprintf("acknowledged %d  received %d  lost 1  duplicated 0  out of order 0", 10*operations, 10*operations-1)
	if err == nil || !strings.Contains(out, want) || q.sends > 0 {
		t.Errorf("want an error and %q; got %v after %d single sends\n%s", want, err, q.sends, out)
	}
}
