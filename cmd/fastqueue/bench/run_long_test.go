//go:build long

package bench

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

func TestBenchPassesForACorrectQueue(t *testing.T) {
	for _, o := range []Options{{Mode: ModeSend}, {Mode: ModeLoop, Protocol: client.OnlyHTTP}, {Mode: ModeSend, HTTP: true}, {Mode: ModeLoop, HTTP: true}} {
		t.Run(fmt.Sprintf("%s, http %t", o.Mode, o.HTTP), func(t *testing.T) {
			o.Callers = 4
			out, err := testBench(t, &fakeQueue{}, &o)
			if err != nil || !strings.Contains(out, "lost 0  duplicated 0  out of order 0") || !strings.Contains(out, "failed operations 0") {
				t.Errorf("%v\n%s", err, out)
			}
			if strings.Contains(out, "acknowledged 0 ") {
				t.Errorf("nothing happened:\n%s", out)
			}
		})
	}
}

func TestBenchFindsLostAndDuplicatedMessages(t *testing.T) {
	tests := []struct {
		name  string
		queue *fakeQueue
		want  string
	}{
		{"lost", &fakeQueue{lose: 3}, "lost 1  duplicated 0  out of order 0"},
		{"duplicated", &fakeQueue{duplicate: 3}, "lost 0  duplicated 1  out of order 0"},
		{"out of order", &fakeQueue{swap: 5}, "lost 0  duplicated 0  out of order 1"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			out, err := testBench(t, test.queue, &Options{Mode: ModeSend, Callers: 1})
			if err == nil || !strings.Contains(out, test.want) {
				t.Errorf("want an error and %q; got %v\n%s", test.want, err, out)
			}
		})
	}
}
