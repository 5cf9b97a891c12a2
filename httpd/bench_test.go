package httpd

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

// benchNode returns at once, so that only the HTTP layer is measured.
type benchNode struct {
	*fakeNode
	result *fsmpb.Result
}

func (n benchNode) Propose(context.Context, *fsmpb.Command) (*fsmpb.Result, error) {
	return n.result, nil
}

func (n benchNode) Receive(context.Context, *fsmpb.Command, time.Duration) (*fsmpb.Result, error) {
	return n.result, nil
}

// discard is a ResponseWriter without a client.
type discard struct {
	header http.Header
	status int
}

func (d *discard) Header() http.Header         { return d.header }
func (d *discard) Write(b []byte) (int, error) { return len(b), nil }
func (d *discard) WriteHeader(status int)      { d.status = status }

// BenchmarkMessages measures requests of 256 bytes for each message, without their connections.
func BenchmarkMessages(b *testing.B) {
	const size = 100
	text := strings.Repeat("x", 256)
	receipts := jobid.NewReceipts(newAPI(b).node.keys.ReceiptKey)
	var sends, deletes []string
	received, deleted := &fsmpb.ReceiveResult{Queue: 7}, &fsmpb.DeleteResult{}
	for i := range uint64(size) {
		sends = append(sends, fmt.Sprintf(`{"Id":"%d","MessageBody":"%s"}`, i, text))
		deletes = append(deletes, fmt.Sprintf(`{"Id":"%d","ReceiptHandle":"%s"}`, i, receipts.Encode(&fsmpb.Receipt{Queue: 7, Number: i, Delivery: 1})))
		content, err := proto.Marshal(&fsmpb.Content{Body: text})
		if err != nil {
			b.Fatal(err)
		}
		received.Deliveries = append(received.Deliveries, &fsmpb.Delivery{Number: i, Delivery: 1, Count: 1, Message: &fsmpb.Message{Content: content}})
		deleted.Errors = append(deleted.Errors, &fsmpb.Error{})
	}
	send := func(n uint32) *fsmpb.Result {
		return &fsmpb.Result{Value: &fsmpb.Result_Send{Send: &fsmpb.SendResult{Queue: 7, First: 9, Stored: n}}}
	}
	for _, c := range []struct {
		name, body string
		result     *fsmpb.Result
	}{
		{"send", `{"Action":"SendMessage","MessageBody":"` + text + `","MessageAttributes":{"kind":"invoice"}}`, send(1)},
		{"send 100", `{"Action":"SendMessageBatch","Entries":[` + strings.Join(sends, ",") + `]}`, send(size)},
		{"receive 100", `{"Action":"ReceiveMessage","MaxNumberOfMessages":100}`, &fsmpb.Result{Value: &fsmpb.Result_Receive{Receive: received}}},
		{"delete 100", `{"Action":"DeleteMessageBatch","Entries":[` + strings.Join(deletes, ",") + `]}`, &fsmpb.Result{Value: &fsmpb.Result_Delete{Delete: deleted}}},
	} {
		b.Run(c.name, func(b *testing.B) { benchRequest(b, []byte(c.body), c.result) })
	}
}

func benchRequest(b *testing.B, body []byte, result *fsmpb.Result) {
	a := newAPI(b)
	s := serverFor(Config{}, benchNode{a.node, result}, routes)
	header := http.Header{"Authorization": {"Bearer " + a.token}, "Content-Type": {"application/json"}}
	path := &url.URL{Path: "/v1/queue/orders"}
	b.ReportAllocs()
	for b.Loop() {
		r := &http.Request{Method: "POST", URL: path, Header: header, ContentLength: int64(len(body)), Body: nopCloser{bytes.NewReader(body)}}
		w := &discard{header: http.Header{}}
		s.Handler().ServeHTTP(w, r)
		if w.status != http.StatusOK {
			b.Fatalf("status %d", w.status)
		}
	}
}

type nopCloser struct{ *bytes.Reader }

func (nopCloser) Close() error { return nil }
