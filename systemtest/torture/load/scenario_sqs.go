package load

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// useSQS sends, receives and deletes messages of a FIFO queue with signed SQS requests.
func (w *worker) useSQS(ctx context.Context) {
	s := &sqsScenario{scenario: w.newScenario(ctx, "sqs-")}
	s.name += ".fifo"
	s.run(client.QueueSettings{FIFO: true}, func() {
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

// finishSlowJob uses the receipt of an earlier delivery. Through SQS, it deletes the message but does not end the lease of the
// later one. The v1 API rejects it.
func (w *worker) finishSlowJob(ctx context.Context) {
	s := &sqsScenario{scenario: w.newScenario(ctx, "slow-")}
	s.run(client.QueueSettings{}, func() {
		s.call("SendMessage", fields{"MessageBody": "slow"})
		slow := s.call("ReceiveMessage", fields{"VisibilityTimeout": 0})
		s.expect(slow.Body, "slow", history.Empty)
		s.expect(s.receive(1), "slow", history.Empty)
		s.call("ChangeMessageVisibility", fields{"ReceiptHandle": slow.ReceiptHandle, "VisibilityTimeout": 0})
		s.expect(s.receive(1), "", history.DoubleLease)
		s.expectError(client.CodeReceiptSuperseded, history.OldReceipt, func(ctx context.Context, api *client.Client) error {
			return api.Delete(ctx, s.name, slow.ReceiptHandle)
		})
		s.call("DeleteMessage", fields{"ReceiptHandle": slow.ReceiptHandle})
		s.expectError(client.CodeMessageNotFound, history.SlowJob, func(ctx context.Context, api *client.Client) error {
			_, err := api.PeekOne(ctx, s.name, client.ByID(slow.MessageID))
			return err
		})
	})
}

// sqsScenario is a scenario with credentials for the SQS API.
type sqsScenario struct {
	*scenario
	key admin.APIKey
}

// run runs steps with a new queue and a new API key. Then it revokes the SQS credential, which all nodes must reject at once.
func (s *sqsScenario) run(settings client.QueueSettings, steps func()) {
	s.do(func(ctx context.Context, api *client.Client) (err error) {
		s.key, err = admin.New(api).CreateAPIKeyWith(ctx, "sqs", admin.APIKeySettings{Can: []string{"manage " + s.name}, SQS: true})
		return err
	})
	if s.stopped {
		return
	}
	defer s.always(func(ctx context.Context, api *client.Client) error { return admin.New(api).DeleteAPIKey(ctx, s.key.ID) })
	s.withQueue(settings, func() {
		steps()
		s.do(func(ctx context.Context, api *client.Client) error {
			_, err := admin.New(api).UpdateAPIKey(ctx, s.key.ID, admin.APIKeyUpdate{SQS: new(false)})
			return err
		})
		for _, n := range s.w.nodes {
			s.expectError(client.CodeUnauthenticated, history.Revoked, s.request(n, "ReceiveMessage", fields{}, &struct{}{}))
		}
	})
}

type fields map[string]any

type sqsMessage struct {
	MessageID           string `json:"MessageId"`
	Body, ReceiptHandle string
}

// call sends an action to a random node, and returns the message in the response if there is one.
func (s *sqsScenario) call(action string, in fields) sqsMessage {
	var out struct{ Messages []sqsMessage }
	s.do(s.request(s.w.anyNode(), action, in, &out))
	if len(out.Messages) == 0 {
		return sqsMessage{}
	}
	return out.Messages[0]
}

func (s *sqsScenario) request(n *nodes.Node, action string, in fields, out any) call {
	return func(ctx context.Context, _ *client.Client) error {
		ctx, cancel := context.WithTimeout(ctx, client.DefaultTimeout)
		defer cancel()
		r, err := s.sign(ctx, n.URL(), action, in)
		if err != nil {
			return err
		}
		return s.exchange(r, out)
	}
}

func (s *sqsScenario) sign(ctx context.Context, node, action string, in fields) (*http.Request, error) {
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

// exchange returns a *client.Error for failures that a fault can explain, and for an invalid credential.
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
	case bytes.Contains(text, []byte("InvalidClientTokenId")):
		return &client.Error{Status: response.StatusCode, Code: client.CodeUnauthenticated, Detail: string(text)}
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %s", response.Status, text)
	case len(text) == 0:
		return nil
	}
	return json.Unmarshal(text, out)
}
