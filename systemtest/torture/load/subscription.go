package load

import (
	"context"
	"crypto/rand"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	subscriptionNumber = 1
	heartbeatAfter     = time.Second // without a job
)

// subscription is a stream with one subscription and a session of its own. It repeats no write. A goroutine reads it, and records each
// frame with jobs as a receive that began when the node got its credit.
type subscription struct {
	history *history.History
	ws      *websocket.Conn
	queue   string
	number  uint64                   // of the latest operation
	jobs    chan []*history.Delivery // has room for all jobs of one grant
	results chan error               // has room for the result of one operation
	ended   chan struct{}            // closed after the last frame
	reason  error                    // of the end

	mu          sync.Mutex
	time        int64 // of the latest frame
	credit, got int
	granted     time.Time // when the credit last rose
}

// object is the JSON of an operation or a frame.
type object map[string]any

type nodeFrame struct {
	Time     int64
	Messages []struct {
		client.Delivery
		Confirm bool
	}
	Results []struct {
		Number uint64
		Error  *struct {
			Status  int            `json:"status"`
			Code    string         `json:"code"`
			Detail  string         `json:"detail"`
			Outcome client.Outcome `json:"outcome"`
		}
	}
}

// subscribe opens a subscription without credit. Only the rejections of a node are of the type *client.Error.
func (w *worker) subscribe(ctx context.Context, n *nodes.Node, queue string) (*subscription, error) {
	ctx, cancel := context.WithTimeout(ctx, client.DefaultTimeout)
	defer cancel()
	token, err := w.api.Token(ctx)
	if err != nil {
		return nil, err
	}
	ws, response, err := websocket.Dial(ctx, n.URL()+"/v1/stream?session="+rand.Text(), &websocket.DialOptions{
		HTTPClient: &http.Client{Transport: w.base}, Subprotocols: []string{"fastqueue.v1"}, HTTPHeader: http.Header{"Authorization": {"Bearer " + token}},
	})
	if err != nil && response != nil {
		return nil, w.renewAfter(ctx, token, &client.Error{Status: response.StatusCode, Detail: err.Error(), Outcome: client.NotApplied})
	}
	if err != nil {
		return nil, err
	}
	ws.SetReadLimit(-1)
	u := &subscription{
		history: w.history, ws: ws, queue: queue, number: subscriptionNumber,
		jobs: make(chan []*history.Delivery, smallBatch), results: make(chan error, 1), ended: make(chan struct{}),
	}
	go func() {
		defer close(u.ended)
		for u.reason == nil {
			u.reason = u.read()
		}
	}()
	err = u.write(ctx, "Subscribe", object{"Number": subscriptionNumber, "QueueName": queue, "Worker": fmt.Sprint("worker-", w.number),
		"Slots": smallBatch, "Credit": 0, "VisibilityTimeout": int(leaseOf(queue) / time.Second)})
	if err != nil {
		u.close()
		return nil, err
	}
	return u, nil
}

// renewAfter renews a token that has expired. It returns other rejections.
func (w *worker) renewAfter(ctx context.Context, token string, rejected *client.Error) error {
	if rejected.Status != http.StatusUnauthorized {
		return rejected
	}
	if _, err := w.api.Renew(ctx, token); err != nil {
		return err
	}
	return errors.New("the token had expired")
}

// read handles one frame. It returns an error if the subscription has ended.
func (u *subscription) read() error {
	_, text, err := u.ws.Read(context.Background())
	if closed, ok := errors.AsType[websocket.CloseError](err); ok && closed.Code > 4000 && closed.Code != 4000+http.StatusUnauthorized {
		code, detail, _ := strings.Cut(closed.Reason, ": ")
		return &client.Error{Status: int(closed.Code) - 4000, Code: code, Detail: detail, Outcome: client.NotApplied}
	}
	if err != nil {
		return err
	}
	var f nodeFrame
	if err := json.Unmarshal(text, &f); err != nil {
		u.history.AddFinding(history.Unexpected, "frame of a stream: "+err.Error())
		return err
	}
	if err := u.received(&f); err != nil {
		u.history.AddFinding(history.Unexpected, err.Error())
		return err
	}
	for _, result := range f.Results {
		var rejected error
		if e := result.Error; e != nil {
			rejected = &client.Error{Status: e.Status, Code: e.Code, Detail: e.Detail, Outcome: e.Outcome}
		}
		switch {
		case result.Error != nil && result.Error.Status == http.StatusUnauthorized:
			return errors.New("the token has expired")
		case result.Number == subscriptionNumber:
			return errors.Join(errors.New("the node has ended the subscription"), rejected)
		case len(u.results) > 0:
			return &client.Error{Status: http.StatusOK, Detail: "two results for one operation", Outcome: client.NotApplied}
		}
		u.results <- rejected
	}
	return nil
}

// received records the jobs of a frame.
func (u *subscription) received(f *nodeFrame) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.time = f.Time; len(f.Messages) == 0 {
		return nil
	}
	r := &history.Receive{Span: history.Span{Start: u.granted, End: time.Now()}, Queue: u.queue, Lease: leaseOf(u.queue), Pushed: true}
	for _, d := range f.Messages {
		r.Deliveries = append(r.Deliveries, &history.Delivery{
			Of: r, Body: d.Body, MessageID: d.MessageID, Handle: d.ReceiptHandle, Lease: leaseOf(u.queue), Count: d.ReceiveCount(), Confirm: d.Confirm,
		})
	}
	u.history.AddReceive(r)
	if u.got += len(f.Messages); u.got > u.credit {
		return fmt.Errorf("%d jobs were pushed from %s for a credit of %d", u.got, u.queue, u.credit)
	}
	u.jobs <- r.Deliveries
	return nil
}

func (u *subscription) write(ctx context.Context, action string, operation object) error {
	u.mu.Lock()
	frame := object{"Time": u.time, "LowestOpen": u.number, action: []object{operation}}
	u.mu.Unlock()
	text, err := json.Marshal(frame)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, client.DefaultTimeout)
	defer cancel()
	return u.ws.Write(ctx, websocket.MessageText, text)
}

// isSatisfied reports whether next has returned all jobs for the credit.
func (u *subscription) isSatisfied() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.got == u.credit && len(u.jobs) == 0
}

// grant asks for up to smallBatch more jobs. The subscription must be satisfied.
func (u *subscription) grant(ctx context.Context, n int) error {
	u.mu.Lock()
	u.credit, u.granted = u.credit+n, time.Now()
	credit := u.credit
	u.mu.Unlock()
	return u.write(ctx, "SetCredit", object{"Number": subscriptionNumber, "Credit": credit})
}

// next returns the jobs of one frame. If none come for a while, it checks that the node responds.
func (u *subscription) next(ctx context.Context) ([]*history.Delivery, error) {
	select {
	case got := <-u.jobs:
		return got, nil
	case <-u.ended:
		return nil, u.reason
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(heartbeatAfter):
	}
	rejected, ended := u.ask(ctx, "Heartbeat", object{})
	return nil, errors.Join(rejected, ended)
}

// ask sends an operation and waits for its result. After an end, the outcome is unknown and the caller must close the subscription.
func (u *subscription) ask(ctx context.Context, action string, operation object) (rejected, ended error) {
	u.number++
	operation["Number"], operation["QueueName"] = u.number, u.queue
	if err := u.write(ctx, action, operation); err != nil {
		return nil, err
	}
	select {
	case rejected = <-u.results:
		return rejected, nil
	case <-u.ended:
		return nil, u.reason
	case <-time.After(client.DefaultTimeout):
		return nil, errors.New("the node is silent")
	}
}

// close drops the connection. If credit is left, the node may have leased jobs that nobody sees.
func (u *subscription) close() {
	_ = u.ws.CloseNow() // it may be broken already
	<-u.ended
	if u.got < u.credit {
		u.history.AddFailure(&history.Failure{Span: history.Span{Start: u.granted, End: time.Now()}, Queue: u.queue})
	}
}
