//go:build system

package compatibility

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// level2Stock is the part of a stock that needs level 2.
type level2Stock struct {
	*stock
	packed      []string          // bodies that are left in the blocks
	kept        map[string]string // message IDs by body
	issuerToken string
	streamedAt  int64  // time of a write that is still open in its session
	streamedID  string // its result
}

// largeResult has a record of its own.
var largeResult = strings.Repeat("result ", 10_000)

func newLevel2Stock(base *stock) *level2Stock {
	s := &level2Stock{stock: base, kept: map[string]string{}}
	s.storeBlocks()
	s.storeFinished()
	s.storeSets()
	s.storeAccess()
	s.celery(release.Source(s.t, s.c.origin), "store")
	s.create("streamed", client.QueueSettings{})
	s.streamedID = s.sendOnStream()
	get(s.api.CreateSchedule(s.t.Context(), s.n("last-day"), client.ScheduleSettings{
		Cron: "0 0 L 2 *", Queue: s.n("kept"), Message: client.Message{Body: "report", Keep: time.Hour}, Paused: true,
	}))(s.t)
	return s
}

// useData checks what also survives a restore.
func (s *level2Stock) useData() {
	s.useBlocks()
	s.useFinished()
	s.useSets()
	s.celery(todaysSource(s.t), "read")
	if s.issuerToken == "" {
		return // the issuer of a recorded stock no longer runs
	}
	caller := get(admin.New(s.c.connect(client.Config{Token: s.issuerToken})).Caller(s.t.Context()))(s.t)
	equal(s.t, "rights from an issuer", caller.Can, []string{"look " + s.n("*")})
}

// storeBlocks fills several blocks, with gaps and with messages that are too large for them.
func (s *level2Stock) storeBlocks() {
	s.create("blocks", client.QueueSettings{VisibilityTimeout: hour})
	batch := make([]client.Message, 200)
	for i := range batch {
		if batch[i].Body = fmt.Sprint("packed ", i); i%70 == 69 {
			batch[i].Body += strings.Repeat(".", 2000)
		}
	}
	for i, sent := range get(s.api.SendBatch(s.t.Context(), s.n("blocks"), batch))(s.t) {
		if i%63 == 0 {
			must(s.t, s.api.Cancel(s.t.Context(), s.n("blocks"), client.ByID(sent.MessageID)))
		} else {
			s.packed = append(s.packed, batch[i].Body)
		}
	}
}

// thinBlocks deletes all messages of the first block, most of the second, and leases one. Blocks that are on disk record this
// in other ways than the write buffer.
func (s *level2Stock) thinBlocks() {
	got := get(s.api.Receive(s.t.Context(), s.n("blocks"), client.ReceiveOptions{Max: 115}))(s.t)
	var handles []string
	for _, d := range got[:len(got)-1] {
		handles = append(handles, d.ReceiptHandle)
	}
	get(s.api.DeleteBatch(s.t.Context(), s.n("blocks"), handles))(s.t)
	s.packed = s.packed[len(got):]
}

func (s *level2Stock) useBlocks() {
	var bodies []string
	for _, d := range get(s.api.Receive(s.t.Context(), s.n("blocks"), client.ReceiveOptions{Max: client.MaxBatch}))(s.t) {
		bodies = append(bodies, d.Body)
	}
	equal(s.t, "messages from blocks", bodies, s.packed)
}

// finish runs the next job of a queue.
func (s *stock) finish(queue, body, result string) {
	s.t.Helper()
	must(s.t, s.api.DeleteWithResult(s.t.Context(), s.n(queue), s.receive(queue, body)[0].ReceiptHandle, result))
}

func (s *level2Stock) storeFinished() {
	ctx := s.t.Context()
	s.create("kept", client.QueueSettings{
		VisibilityTimeout: hour, KeepFinished: hour, MaxFinished: 50, DeduplicationWindow: hour,
	})
	s.create("moved", client.QueueSettings{})
	for _, body := range []string{"small", "large", "running", "cancelled", "moved"} {
		s.kept[body] = s.send("kept", client.Message{Body: body, Key: body, Keep: 2 * time.Hour}).MessageID
	}
	s.finish("kept", "small", "42")
	s.finish("kept", "large", largeResult)
	must(s.t, s.api.ReportProgress(ctx, s.n("kept"), s.receive("kept", "running")[0].ReceiptHandle, time.Hour, "half"))
	must(s.t, s.api.Cancel(ctx, s.n("kept"), client.ByID(s.kept["cancelled"])))
	get(s.api.Return(ctx, s.n("kept"), client.ByID(s.kept["moved"]), client.ReturnOptions{Queue: s.n("moved")}))(s.t)
}

func (s *level2Stock) useFinished() {
	peek := func(m client.Ref) client.Peeked { return get(s.api.PeekOne(s.t.Context(), s.n("kept"), m))(s.t) }
	equal(s.t, "result by key", peek(client.ByKey("small")).Result, "42")
	equal(s.t, "large result is whole", peek(client.ByID(s.kept["large"])).Result == largeResult, true)
	equal(s.t, "cancelled job", peek(client.ByID(s.kept["cancelled"])).State, client.Cancelled)
	s.finish("moved", "moved", "elsewhere")
	equal(s.t, "result of a moved job", peek(client.ByID(s.kept["moved"])).Result, "elsewhere")
}

// storeSets leaves a set in each status that needs no waiting, and a member of a deleted one.
func (s *level2Stock) storeSets() {
	ctx := s.t.Context()
	s.create("members", client.QueueSettings{VisibilityTimeout: hour})
	s.create("summaries", client.QueueSettings{VisibilityTimeout: hour})
	for _, set := range []string{"ended", "sealed", "open", "deleted"} {
		get(s.api.CreateSet(ctx, s.n(set), client.SetSettings{Queue: s.n("summaries"), Message: &client.Message{Body: set}}))(s.t)
		s.send("members", client.Message{Body: set, Set: s.n(set)})
	}
	s.finish("members", "ended", "")
	join := func() client.Ref {
		return client.ByID(s.send("members", client.Message{Body: "never runs", Set: s.n("sealed")}).MessageID)
	}
	must(s.t, s.api.Cancel(ctx, s.n("members"), join()))
	get(s.api.Return(ctx, s.n("members"), join(), client.ReturnOptions{Dead: true}))(s.t)
	get(s.api.SealSet(ctx, s.n("ended")))(s.t)
	get(s.api.SealSet(ctx, s.n("sealed")))(s.t)
	get(s.api.DeleteSet(ctx, s.n("deleted")))(s.t)
}

// useSets ends one set with its last member, and another one with a purge.
func (s *level2Stock) useSets() {
	ctx, cancel := context.WithTimeout(s.t.Context(), nodes.Timeout)
	defer cancel()
	ends := func(set string, want client.SetCounts) {
		want.Name = s.n(set)
		get(s.api.WaitForSet(ctx, want.Name, nil))(s.t)
		counts, _ := s.receive("summaries", set)[0].SetCounts()
		equal(s.t, "counts in the message of a set", counts, want)
	}
	ends("ended", client.SetCounts{Total: 1, Done: 1})
	s.finish("members", "sealed", "")
	ends("sealed", client.SetCounts{Total: 3, Done: 1, Dead: 1, Cancelled: 1})
	s.send("moved", client.Message{Body: "late", Set: s.n("open")})
	s.finish("moved", "late", "")
	get(s.api.PurgeQueue(ctx, s.n("members")))(s.t)
	get(s.api.SealSet(ctx, s.n("open")))(s.t)
	ends("open", client.SetCounts{Total: 2, Done: 1, Cancelled: 1})
	equal(s.t, "messages of other sets", get(s.api.Queue(ctx, s.n("summaries")))(s.t).Ready, 0)
}

// storeAccess leaves an issuer and a key without SQS. The recordings up to 0.7 also have a key that a user owns.
func (s *level2Stock) storeAccess() {
	ctx := s.t.Context()
	issuer := admin.IssuerSettings{
		Audience: "queue", Login: true, Scopes: []string{"groups"}, ClientSecret: new("a client secret"),
		Rules: []admin.IssuerRule{{Claims: map[string]string{"groups": "op*"}, Can: []string{"look " + s.n("*")}}},
	}
	issuer.URL, s.issuerToken = fixture.StartIssuer(s.t)
	get(admin.New(s.api).SetIssuer(ctx, s.n("issuer"), issuer))(s.t)
	get(admin.New(s.api).CreateAPIKeyWith(ctx, s.n("no-sqs"), admin.APIKeySettings{Can: []string{"look *"}}))(s.t)
}

// celery runs a step of celery_results.py with the library in source.
func (s *level2Stock) celery(source, step string) {
	s.t.Helper()
	outputOf(s.t, s.c.withKey(python(s.t, source, "testdata/celery_results.py", step, s.n("app")), s.key))
}

func (s *level2Stock) useSession() {
	equal(s.t, "repeated write of a session", s.sendOnStream(), s.streamedID)
}

// sendOnStream sends the first write of a session, or repeats it. It returns the ID of the message.
func (s *level2Stock) sendOnStream() string {
	ctx, cancel := context.WithTimeout(s.t.Context(), nodes.Timeout)
	defer cancel()
	conn, _, err := websocket.Dial(ctx, s.c.Nodes[0].URL()+"/v1/stream?session="+s.n("session"), &websocket.DialOptions{
		Subprotocols: []string{"fastqueue.v1"}, HTTPHeader: http.Header{"Authorization": {"Bearer " + s.key.Key}},
	})
	must(s.t, err)
	defer conn.CloseNow()
	var frame struct {
		Time    int64
		Results []struct {
			MessageID string
			Error     map[string]any
		}
	}
	must(s.t, wsjson.Read(ctx, conn, &frame))
	write := map[string]any{"Number": 1, "QueueName": s.n("streamed"), "MessageBody": "once"}
	if s.streamedAt == 0 {
		s.streamedAt = frame.Time
	} else {
		write["Repeat"] = s.streamedAt
	}
	must(s.t, wsjson.Write(ctx, conn, map[string]any{"Time": frame.Time, "LowestOpen": 1, "SendMessage": []any{write}}))
	for len(frame.Results) == 0 {
		must(s.t, wsjson.Read(ctx, conn, &frame))
	}
	equal(s.t, "error of a write on the stream", frame.Results[0].Error, nil)
	return frame.Results[0].MessageID
}
