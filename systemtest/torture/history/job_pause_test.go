package history

import (
	"strings"
	"testing"
	"time"
)

func TestJobPauseMustHold(t *testing.T) {
	at := func(second int64) Span { return Span{time.Unix(second, 0), time.Unix(second+2, 0)} }
	for name, test := range map[string]struct {
		paused, received string
		second           int64
		want             Kind
		cases            Cases
	}{
		"queue holds":     {"", "", 5, "", Cases{QueuePaused: 1}},
		"queue delivers":  {"", "b", 5, PauseBroken, Cases{}},
		"group holds":     {"a", "b", 5, "", Cases{GroupPaused: 1}},
		"group delivers":  {"a", "b a", 5, PauseBroken, Cases{}},
		"not confirmed":   {"a", "a", 1, "", Cases{}},
		"perhaps expired": {"a", "a", 7, "", Cases{}},
	} {
		h := New()
		receives := []GroupsReceived{{at(test.second), strings.Fields(test.received)}}
		h.AddJobPause(&JobPause{at(0), "q", test.paused, 10 * time.Second, receives})
		var got Kind
		findings, _ := h.Findings()
		for _, f := range findings {
			got += f.Kind
		}
		if got != test.want || h.Cases() != test.cases {
			t.Errorf("%s: found %q in %s, want %q", name, got, h.Cases(), test.want)
		}
	}
}
