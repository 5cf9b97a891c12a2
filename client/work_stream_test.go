package client

import (
	"bufio"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"
)

// pipeRecorder hands out one end of a pipe as its connection, so that virtual time passes while a stream waits.
type pipeRecorder struct {
	*httptest.ResponseRecorder
	conn net.Conn
}

func (p pipeRecorder) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return p.conn, bufio.NewReadWriter(bufio.NewReader(p.conn), bufio.NewWriter(p.conn)), nil
}

// openFakeStream accepts a stream whose subscriptions receive their jobs from a fake node.
func openFakeStream(node http.Handler, r *http.Request) (*http.Response, error) {
	ours, theirs := net.Pipe()
	w := pipeRecorder{httptest.NewRecorder(), ours}
	ws, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{r.Header.Get("Sec-WebSocket-Protocol")}})
	if err != nil {
		return nil, err
	}
	go serveFakeStream(node, ws)
	return &http.Response{StatusCode: w.Code, Header: w.Header(), Body: theirs}, nil
}

type fakeOperation struct {
	Number, Credit, Ahead, VisibilityTimeout int
	QueueName, Worker                        string
}

type fakeSubscription struct {
	fakeOperation
	end     context.CancelFunc
	credits chan int // has the latest total, with the jobs ahead
}

func serveFakeStream(node http.Handler, ws *websocket.Conn) {
	var pushing sync.WaitGroup
	defer pushing.Wait()
	defer ws.CloseNow()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	subscriptions := map[int]*fakeSubscription{}
	for say(ws, `{"Time":%d}`, time.Now().UnixMilli()); ; {
		var f struct{ Subscribe, SetCredit, Unsubscribe, Heartbeat []fakeOperation }
		if _, text, err := ws.Read(ctx); err != nil || json.Unmarshal(text, &f) != nil {
			return
		}
		for _, o := range f.Subscribe {
			ctx, end := context.WithCancel(ctx)
			u := &fakeSubscription{o, end, make(chan int, 1)}
			subscriptions[o.Number] = u
			pushing.Go(func() { u.push(ctx, node, ws) })
		}
		for _, o := range f.SetCredit {
			credits := subscriptions[o.Number].credits
			select {
			case <-credits:
			default:
			}
			credits <- o.Credit + o.Ahead
		}
		for _, o := range f.Unsubscribe {
			subscriptions[o.Number].end()
		}
		for _, o := range f.Heartbeat {
			say(ws, `{"Time":%d,"Results":[{"Number":%d}]}`, time.Now().UnixMilli(), o.Number)
		}
	}
}

// push receives jobs for the credit until ctx ends or the node fails.
func (u *fakeSubscription) push(ctx context.Context, node http.Handler, ws *websocket.Conn) {
	failure := ""
	for credit, pushed := u.Credit+u.Ahead, 0; ctx.Err() == nil && failure == ""; {
		if credit <= pushed || len(u.credits) > 0 {
			select {
			case credit = <-u.credits:
			case <-ctx.Done():
			}
			continue
		}
		body := fmt.Sprintf(`{"Action":"ReceiveMessage","MaxNumberOfMessages":%d,"WaitTimeSeconds":1,"VisibilityTimeout":%d,"Worker":%q}`,
			credit-pushed, u.VisibilityTimeout, u.Worker)
		w := httptest.NewRecorder()
		node.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodPost, "/v1/queue/"+u.QueueName, strings.NewReader(body)))
		var out struct {
			Time     int64
			Messages []jsontext.Value
		}
		if w.Code != http.StatusOK {
			failure = fmt.Sprintf(`,"Error":{"status":%d,%s`, w.Code, w.Body.String()[1:])
		} else if json.Unmarshal(w.Body.Bytes(), &out) == nil && len(out.Messages) > 0 {
			pushed += len(out.Messages)
			jobs, _ := json.Marshal(out.Messages) // they are JSON
			say(ws, `{"Time":%d,"Subscription":%d,"Messages":%s}`, out.Time, u.Number, jobs)
		}
	}
	say(ws, `{"Time":%d,"Results":[{"Number":%d%s}]}`, time.Now().UnixMilli(), u.Number, failure)
}
