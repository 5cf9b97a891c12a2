package load

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/go-json-experiment/json"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/torture/history"
)

// useSQS sends, receives and deletes messages of a FIFO queue with signed SQS requests.
func (w *worker) useSQS(ctx context.Context) {
	s := &sqsScenario{scenario: w.newScenario(ctx, "sqs-")}
	s.name += ".fifo"
	s.do(func(ctx context.Context, api *client.Client) (err error) {
		s.key, err = api.CreateAPIKey(ctx, "sqs", []string{"manage " + s.name}, 0)
		return err
	})
	if s.stopped {
		return
	}
	defer s.always(func(ctx context.Context, api *client.Client) error { return api.DeleteAPIKey(ctx, s.key.ID) })
	s.withQueue(client.QueueSettings{FIFO: true}, func() {
		for _, body := range []string{"first", "first", "second"} {
			s.call("SendMessage", fields{"MessageBody": body, "MessageDeduplicationId": body, "MessageGroupId": "group"})
		}
		for _, body := range []string{"first", "second"} {
			s.expect(s.call("ReceiveMessage", fields{"ReceiveRequestAttemptId": body}).Body, body, history.GroupOrder)
			again := s.call("ReceiveMessage", fields{"ReceiveRequestAttemptId": body})
			s.expect(again.Body, body, history.Unexpected)
			s.call("DeleteMessage", fields{"ReceiptHandle": again.ReceiptHandle})
		}
		s.expect(s.call("ReceiveMessage", fields{}).Body, "", history.Redelivered)
	})
}

// sqsScenario is a scenario with credentials for the SQS API.
type sqsScenario struct {
	*scenario
	key client.APIKey
}

type fields map[string]string

type sqsMessage struct{ Body, ReceiptHandle string }

// call sends an action to a random node, and returns the message in the response if there is one.
func (s *sqsScenario) call(action string, in fields) sqsMessage {
	var out struct{ Messages []sqsMessage }
	s.do(func(ctx context.Context, _ *client.Client) error {
		ctx, cancel := context.WithTimeout(ctx, client.DefaultTimeout)
		defer cancel()
		r, err := s.sign(ctx, action, in)
		if err != nil {
			return err
		}
		return s.exchange(r, &out)
	})
	if len(out.Messages) == 0 {
		return sqsMessage{}
	}
	return out.Messages[0]
}

func (s *sqsScenario) sign(ctx context.Context, action string, in fields) (*http.Request, error) {
	node := s.w.anyNode().URL()
	in["QueueUrl"] = node + "/000000000000/" + s.name
	body, err := json.Marshal(in)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, node+"/", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	key := aws.Credentials{AccessKeyID: s.key.AccessKeyID, SecretAccessKey: s.key.SecretAccessKey}
	return r, v4.NewSigner().SignHTTP(ctx, key, r, fmt.Sprintf("%x", sha256.Sum256(body)), "sqs", "us-east-1", time.Now())
}

// exchange returns a *client.Error for failures that a fault can explain.
func (s *sqsScenario) exchange(r *http.Request, out any) error {
	response, err := s.w.base.RoundTrip(r)
	if err != nil {
		return &client.Error{Outcome: client.Unknown, Err: err}
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	wrongClock := bytes.Contains(text, []byte("RequestExpired"))
	switch {
	case err != nil || wrongClock || response.StatusCode >= http.StatusInternalServerError:
		return &client.Error{Outcome: client.Unknown, Detail: string(text), Err: err}
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %s", response.Status, text)
	case len(text) == 0:
		return nil
	}
	return json.Unmarshal(text, out)
}
