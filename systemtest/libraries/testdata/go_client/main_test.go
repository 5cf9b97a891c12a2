package main

import (
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func TestInvalidAddress(t *testing.T) {
	if attempt := clienttest.Run(t.Context(), client.Delivery{Body: "nobody"}, sendEmail); attempt.Err == nil {
		t.Error("the job has succeeded")
	}
}

func TestSendEmail(t *testing.T) {
	node := clienttest.Start(t, "emails")
	node.Work(t, "emails", client.WorkerOptions{}, sendEmail)

	for address, want := range map[string]client.State{"ada@example.com": client.Done, "nobody": client.Dead} {
		sent, err := node.Client.Send(t.Context(), "emails", client.Message{Body: address})
		if err != nil {
			t.Fatal(err)
		}
		if job := node.Wait(t, "emails", sent.MessageID); job.State != want {
			t.Errorf("the job for %s is %s, want %s", address, job.State, want)
		}
	}
}
