package main

import (
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestJobPauseIsShownAndResumed(t *testing.T) {
	f := fieldTest{t, startFieldNode(t), "asks"}
	token, err := f.api.Token(t.Context())
	must(t, err)
	t.Setenv(cli.APIKeyVariable, token)
	f.out("send", "asks", "x", "--create", "--group", "a")
	receive := func() client.Delivery {
		got, err := f.api.Receive(t.Context(), "asks", client.ReceiveOptions{Wait: 20 * time.Second})
		if len(got) != 1 {
			t.Fatalf("the queue is still paused: %v", err)
		}
		return got[0]
	}
	job := receive()
	byJob := "Z by job " + job.MessageID
	for scope, outputs := range map[client.PauseScope]map[string]string{
		client.ScopeQueue: {"queue list": byJob, "queue show asks": byJob, "receive asks": byJob},
		client.ScopeGroup: {
			"queue list": "active, paused groups: 1", "queue show asks": "paused groups 1",
			"queue groups asks": byJob, "receive asks": "fastqueue queue groups asks",
		},
	} {
		for i, resume := range []string{"queue resume asks", "queue resume --prefix as"} {
			options := client.ReturnOptions{Pause: client.Pause{Scope: scope, For: time.Hour}}
			f.done(f.api.Return(t.Context(), "asks", client.ByReceipt(job.ReceiptHandle), options))
			f.out(f.applying("queues: [{name: $, max_attempts: " + []string{"7", "8"}[i] + "}]")...)
			for command, says := range outputs {
				f.wantSaid(strings.Fields(command), says)
			}
			f.out(strings.Fields(resume)...)
			job = receive()
		}
	}
	f.wantFailure(cli.ExitUsage, "lift_pauses", f.applying("queues: [{name: $, lift_pauses: true}]")...)
}
