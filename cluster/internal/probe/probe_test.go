package probe

import (
	"context"
	"fmt"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// commandsOf returns p for each probe and w for each whole command that a send causes.
func commandsOf(p *Prober, apiKey, queue string, bytes int, code string) (commands string) {
	send := &fsmpb.SendMessage{Queue: queue, Messages: []*fsmpb.NewMessage{{Content: make([]byte, bytes)}}}
	c := &fsmpb.Command{Principal: &fsmpb.Principal{ApiKey: []byte(apiKey)}, Op: &fsmpb.Command_SendMessage{SendMessage: send}}
	_, _ = p.Propose(context.Background(), c, func(_ context.Context, got *fsmpb.Command) (*fsmpb.Result, error) {
		sent := &fsmpb.SendResult{Error: &fsmpb.Error{Code: code}}
		if got == c {
			commands += "w"
		} else {
			commands += "p"
			if code == "" {
				sent.Error.Code = errcode.NeedsContent
			}
		}
		return &fsmpb.Result{Value: &fsmpb.Result_Send{Send: sent}}, nil
	})
	return commands
}

func TestOnlyRejectedCallersProbe(t *testing.T) {
	p := New()
	for i, step := range []struct {
		apiKey, queue string
		bytes         int
		code, want    string
	}{
		{"ads", "q", 2_000, errcode.Forbidden, "w"},
		{"ads", "q", 2_000, errcode.QueueFull, "p"},
		{"ads", "q", 500, errcode.QueueFull, "w"},
		{"ads", "other", 2_000, "", "w"},
		{"billing", "q", 2_000, "", "w"},
		{"ads", "q", 2_000, "", "pw"},
		{"ads", "q", 2_000, "", "pw"},
		{"ads", "q", 2_000, "", "pw"},
		{"ads", "q", 2_000, "", "pw"},
		{"ads", "q", 2_000, "", "w"},
	} {
		if got := commandsOf(p, step.apiKey, step.queue, step.bytes, step.code); got != step.want {
			t.Errorf("send %d has the commands %q, want %q", i+1, got, step.want)
		}
	}
}

func TestRejectionsHaveALimit(t *testing.T) {
	r := &New().recent
	for i := range maxPairs + 1 {
		r.rejected(nil, fmt.Sprint(i))
	}
	if hasNewest := r.has(nil, fmt.Sprint(maxPairs)); len(r.left) != maxPairs || !hasNewest {
		t.Errorf("%d pairs are remembered, the newest: %v", len(r.left), hasNewest)
	}
}
