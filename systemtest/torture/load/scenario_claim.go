package load

import (
	"context"
	"fmt"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

// claimKeys sends two jobs without a key, which then claim the same one. Only one of them may run,
// whichever leaders apply the claims.
func (w *worker) claimKeys(ctx context.Context) {
	s := &sqsScenario{scenario: w.newScenario(ctx, "claimed-")}
	how := []string{"ignore", "once", "replace"}[w.random.IntN(3)]
	s.run(client.QueueSettings{KeepFinished: 3_600}, func() {
		s.do(s.send(client.Message{Body: "older"}, client.Message{Body: "newer"}))
		older, newer := s.take(s.name), s.take(s.name)
		s.expect(s.claim(older, how), "ready", history.Unique)
		winner, loser, end := "older", newer, client.Done
		if how == "replace" {
			winner, loser, end = "newer", older, client.Cancelled
			s.expect(s.claim(newer, how), "ready", history.Unique)
		} else {
			s.expect(s.claim(newer, how), "delayed", history.Unique)
		}
		d := s.take(s.name)
		s.expect(d.Body+" "+d.SystemAttributes["MessageDeduplicationId"], winner+" k", history.Unique)
		s.expect(s.receive(10), "", history.Unique)
		s.do(func(ctx context.Context, api *client.Client) error { return api.Delete(ctx, s.name, d.ReceiptHandle) })
		if how != "replace" {
			s.expect(s.claim(s.takeWhenReady(), how), "done", history.Unique)
		}
		var got client.Peeked
		s.do(func(ctx context.Context, api *client.Client) (err error) {
			got, err = api.PeekOne(ctx, s.name, client.ByID(loser.MessageID))
			return err
		})
		s.expect(string(got.State), string(end), history.Unique)
	})
}

// claim returns a job with a claim for the key k, and returns its new state. Only the Go client's workers can send that.
func (s *sqsScenario) claim(d client.Delivery, how string) string {
	const action = `{"Action":"ReturnMessage","ReceiptHandle":%q,"Claim":{"MessageDeduplicationId":"k","IfExists":%q}}`
	var out struct{ State string }
	s.post(fmt.Sprintf(action, d.ReceiptHandle, how), &out)
	return out.State
}

// takeWhenReady takes a job that a timer makes ready.
func (s *scenario) takeWhenReady() (d client.Delivery) {
	for !s.stopped && d.ReceiptHandle == "" {
		d = s.take(s.name)
		s.stopped = s.stopped || s.ctx.Err() != nil
	}
	return d
}
