package load

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

// overflowOwnQueue checks that only a send with OverflowOwnQueue passes twice the max_length.
func (w *worker) overflowOwnQueue(ctx context.Context) {
	s := &sqsScenario{scenario: w.newScenario(ctx, "own-")}
	s.run(client.QueueSettings{MaxLength: 1}, func() {
		s.continueJob("a", false)
		s.continueJob("b", false)
		s.continueJob("rejected", false)
		s.continueJob("c", true)
		s.expect(s.receive(10), "a b c", history.NotLinearizable)
	})
}

// continueJob sends without the Go client, which lacks these fields. A full queue is no error.
func (s *sqsScenario) continueJob(body string, overflows bool) {
	const entry = `{"Id":"1","MessageBody":%q,"Continues":%q,"OverflowOwnQueue":%t}`
	s.post(fmt.Sprintf(`{"Action":"SendMessageBatch","Entries":[`+entry+`]}`, body, s.name, overflows), &struct{}{})
}

// post sends an action of the HTTP API to a random node.
func (s *sqsScenario) post(text string, out any) {
	url := s.w.nodes[s.w.random.IntN(len(s.w.nodes))].URL() + "/v1/queue/" + s.name
	s.do(func(ctx context.Context, _ *client.Client) error {
		ctx, cancel := context.WithTimeout(ctx, client.DefaultTimeout)
		defer cancel()
		r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(text))
		if err != nil {
			return err
		}
		r.Header.Set("Authorization", "Bearer "+s.key.Key)
		return s.exchange(r, out)
	})
}
