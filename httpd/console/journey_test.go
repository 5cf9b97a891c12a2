package console

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// failures returns failures at 11, 21 and so on. Those with a minus sign are followed by a retry delay.
func failures(errors ...string) (all []*fsmpb.Failure) {
	for i, text := range errors {
		f := &fsmpb.Failure{ReceivedMs: int64(10*i + 10), FailedMs: int64(10*i + 11), Error: strings.TrimPrefix(text, "-")}
		if f.Error != text {
			f.UntilMs = f.FailedMs + 9
		}
		all = append(all, f)
	}
	return all
}

func TestStepsTellOfDeathsMovesAndReplacements(t *testing.T) {
	const done, expired = fsmpb.MessageState_DONE, errcode.FailureLeaseExpired
	note := func(ms int64, attempts uint32) *message {
		return &message{PeekedMessage: &fsmpb.PeekedMessage{Queue: "failed", SinceMs: ms, Attempts: attempts}}
	}
	for name, c := range map[string]struct {
		job         *fsmpb.PeekedMessage
		note        *message
		fresh       uint32
		maxAttempts int
		attempts    int // before the death
		want        string
	}{
		"a dead letter is done": {
			job:      &fsmpb.PeekedMessage{Source: "ship", State: done, Attempts: 3, ReceivedMs: 50, Failures: failures("-a", "b")},
			attempts: 2, want: "Sent, Attempt 1, Failed, Attempt 2, Died, Moved, Attempt 3, Done",
		},
		"fresh attempts": {
			job:   &fsmpb.PeekedMessage{Source: "ship", State: done, Attempts: 2, ReceivedMs: 50, Failures: failures("a", "b", "c")},
			fresh: 1, attempts: 2, want: "Sent, Attempt 1, Failed, Attempt 2, Died, Moved, Attempt 1, Failed, Attempt 2, Done",
		},
		"the note names the failure": {
			job:  &fsmpb.PeekedMessage{Source: "ship", State: done, Attempts: 3, ReceivedMs: 50, Failures: failures("a", "b")},
			note: note(11, 1), maxAttempts: 2, attempts: 1, want: "Sent, Attempt 1, Died, Moved, Attempt 2, Failed, Attempt 3, Done",
		},
		"the last attempt of the source": {
			job:         &fsmpb.PeekedMessage{Source: "ship", State: fsmpb.MessageState_DEAD, SinceMs: 31, Attempts: 3, Failures: failures(expired, expired, "c")},
			maxAttempts: 2, attempts: 2, want: "Sent, Attempt 1, Failed, Attempt 2, Died, Moved, Attempt 3, Dead",
		},
		"several failures fit": {
			job:  &fsmpb.PeekedMessage{Source: "ship", State: done, Attempts: 3, ReceivedMs: 50, Failures: failures("a", "b")},
			want: "Sent, Attempt 1, Failed, Attempt 2, Failed, Died, Attempt 3, Done",
		},
		"an operator's retry or move": {
			job:  &fsmpb.PeekedMessage{State: done, Attempts: 1, ReceivedMs: 50, Failures: failures("a")},
			want: "Sent, Attempt 1, Failed, Restarted, Attempt 1, Done",
		},
		"a delete after the lease has expired": {
			job:  &fsmpb.PeekedMessage{State: done, Attempts: 1, ReceivedMs: 10, Failures: failures(expired)},
			want: "Sent, Attempt 1, Failed, Done",
		},
		"replaced": {job: &fsmpb.PeekedMessage{State: fsmpb.MessageState_CANCELLED, ReplacedBy: 9}, want: "Sent, Replaced"},
		"waits":    {job: &fsmpb.PeekedMessage{State: fsmpb.MessageState_DELAYED, WaitsFor: 7}, want: "Sent, Waits"},
	} {
		info := &fsmpb.QueueInfo{Name: "failed", Settings: &fsmpb.QueueSettings{FreshAttempts: c.fresh}}
		m := &message{PeekedMessage: c.job, Queue: &queue{QueueInfo: info}}
		if m.Message = (&fsmpb.Message{SentMs: 1}); m.SinceMs == 0 {
			m.SinceMs = 60
		}
		var d *death
		if m.Source != "" {
			if d = m.death(c.note, c.maxAttempts); d.Attempts != c.attempts {
				t.Errorf("%s: died after %d attempts, want %d", name, d.Attempts, c.attempts)
			}
		}
		var titles []string
		for _, s := range m.steps("ada", d) {
			titles = append(titles, s.Title)
		}
		if got := strings.Join(titles, ", "); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
