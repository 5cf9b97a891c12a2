//go:build long || system

package cluster

import (
	"net/http"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// losingTransport loses one request after it was written, when lose is set.
type losingTransport struct {
	lose atomic.Pointer[func()] // runs before the client gets the error
}

func (l *losingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if before := l.lose.Swap(nil); before != nil {
		(*before)()
		return nil, syscall.ECONNRESET
	}
	return http.DefaultTransport.RoundTrip(r)
}

// A worker gives up on a message in a dead-letter queue, and then deletes it with its receipt. The request is lost, and an operator returns
// the message to its source before the retry. It is delivered again, so the delete must not report success.
func TestLostDeleteOfMovedMessageIsNotConfirmed(t *testing.T) {
	t.Parallel()
	c, ctx := harness.StartCluster(t, 1), t.Context()
	must(t, c.CreateQueue(ctx, "letters", client.QueueSettings{}))
	must(t, c.CreateQueue(ctx, "mortal", client.QueueSettings{MaxAttempts: 1, DeadLetterQueue: "letters"}))
	transport := &losingTransport{}
	other := c.Client(0)
	worker := c.MustNewClient(client.Config{URLs: c.URLs(0), Token: c.Token(), Transport: transport, Protocol: client.OnlyHTTP, RetryTimeout: nodes.Timeout})
	receive := func(queue string) client.Delivery {
		t.Helper()
		got, err := worker.Receive(ctx, queue, client.ReceiveOptions{})
		if err != nil || len(got) != 1 || got[0].Body != "job" {
			t.Fatalf("%s delivered %v, %v", queue, got, err)
		}
		return got[0]
	}
	_, err := other.Send(ctx, "mortal", client.Message{Body: "job"})
	must(t, err)
	_, err = worker.Return(ctx, "mortal", client.ByReceipt(receive("mortal").ReceiptHandle), client.ReturnOptions{Error: "failed"})
	must(t, err)
	letter := receive("letters")
	state, err := worker.Return(ctx, "letters", client.ByReceipt(letter.ReceiptHandle), client.ReturnOptions{Dead: true})
	if err != nil || state != client.Dead {
		t.Fatalf("the message is %s in letters, %v", state, err)
	}

	retryDead := func() {
		if _, err := other.Return(ctx, "letters", client.ByID(letter.MessageID), client.ReturnOptions{}); err != nil {
			t.Error(err)
		}
	}
	transport.lose.Store(&retryDead)
	deleted := worker.Delete(ctx, "letters", letter.ReceiptHandle)

	receive("mortal")
	if deleted == nil || client.OutcomeOf(deleted) != client.Unknown {
		t.Errorf("the delete returned %v, but the message was delivered after it; want an unknown outcome", deleted)
	}
}
