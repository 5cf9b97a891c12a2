package httpd

import (
	"context"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// level1Node rejects the commands that older nodes do not know, as a leader does during an upgrade.
type level1Node struct{ *stateNode }

func (level1Node) Level() uint32 { return 1 }

func (n level1Node) Propose(ctx context.Context, c *fsmpb.Command) (*fsmpb.Result, error) {
	command, err := proto.Marshal(c)
	if err != nil {
		return nil, err
	}
	if !fsm.Known(command, 1) {
		return nil, &fsm.Error{Code: fsm.CodeUpgradeUnfinished}
	}
	return n.stateNode.Propose(ctx, c)
}

func newLevel1API(t *testing.T) *api {
	t.Helper()
	a := newStateAPI(t)
	a.use(level1Node{a.server.node.(*stateNode)})
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	return a
}

// Nodes of 0.2 ignore these fields, also if their values are invalid.
func TestNewFieldsAreIgnoredDuringAnUpgrade(t *testing.T) {
	a := newLevel1API(t)
	a.undocumented = true // some values are invalid
	a.must("POST", "/v1/queues", `{"name":"running"}`)
	const (
		send   = `POST /v1/queue/q {"Action":"SendMessage","MessageBody":"x",`
		finish = `POST /v1/queue/running {"Action":"DeleteMessage",`
	)
	sends := 0
	for _, test := range [][2]string{
		{`POST /v1/queues {"name":"a","keep_finished":60,"max_finished":5,"max_length":7}`, `["keep_finished","max_finished"]`},
		{`POST /v1/queues {"name":"b","keepFinished":true}`, `["keepFinished"]`},
		{`POST /v1/queues {"name":"c","keep_finished":0}`, ``},
		{`PATCH /v1/queues/q {"max_length":99}`, ``},
		{`PATCH /v1/queues/q {"keep_finished":0,"max_finished":1000000,"max_length":98}`, `["keep_finished","max_finished"]`},
		{send + `"KeepSeconds":0}`, `["KeepSeconds"]`},
		{send + `"Colour":1,"Set":"s","KeepSeconds":60}`, `["KeepSeconds","Set","Colour"]`},
		{send + `"Set":["a b"]}`, `["Set"]`},
		{send + `"Set":null}`, ``},
		{finish + `"ReceiptHandle":"$H","Result":""}`, ``},
		{finish + `"ReceiptHandle":"$H","Result":"r"}`, `["Result"]`},
		{finish + `"ReceiptHandle":"$H","Result":{"ok":true}}`, `["Result"]`},
		{finish + `"ReceiptHandle":"$H","Result":"r","Send":[{"Queue":"a","MessageBody":"y"}]}`, `["Result"]`},
		{finish + `"MessageId":"$I","Result":"r"}`, `["Result"]`},
	} {
		request := test[0]
		if strings.HasPrefix(request, finish) {
			id, h := a.startJob("running", "")
			request = strings.NewReplacer("$H", h, "$I", id).Replace(request)
		} else if strings.HasPrefix(request, send) {
			sends++
		}
		parts := strings.SplitN(request, " ", 3)
		if r := a.do(parts[0], parts[1], parts[2]); r.status >= 300 || r.header.Get(ignoredHeader) != test[1] {
			t.Errorf("%s: %d %s, ignored %s; want %s", request, r.status, r.body, r.header.Get(ignoredHeader), test[1])
		}
	}
	a.expectStored("running", 0)
	a.expectStored("q", sends)
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"max_length":98}`)
	a.shows(a.do("GET", "/v1/queues/a", ""), `{"message_count":1,"max_length":7,"keep_finished":0,"max_finished":1000000}`)
	a.rejectsWith(a.action("q", "SendMessage", `"MessageBody":"","Set":"s"`), 400, fsm.CodeInvalid, "MessageBody must")

	many := a.action("q", "SendMessage", `"MessageBody":"x","Set":"s",%s`, numbers(1, 10, `"a#":1`)).header.Get(ignoredHeader)
	if !strings.HasPrefix(many, `["Set",`) || strings.Count(many, ",") != maxIgnoredFields-1 {
		t.Errorf("ignored: %s", many)
	}

	const keyed = `{"Action":"SendMessage","MessageBody":"x","KeepSeconds":60}`
	a.expectReplay(a.keyed("q", keyed, "k"), a.keyed("q", keyed, "k"))
}

// Nodes of 0.2 reject these requests, too.
func TestNewRequestsWaitForTheEndOfAnUpgrade(t *testing.T) {
	a := newLevel1API(t)
	id, h := a.startJob("q", "")
	for _, test := range [][2]string{
		{"SendMessageBatch", `"Entries":[{"Id":"a","MessageBody":"x","KeepSeconds":1}]`},
		{"DeleteMessageBatch", `"Entries":[{"Id":"a","ReceiptHandle":"$H","Result":"r"}]`},
		{"DeleteMessage", `"ReceiptHandle":"$H","Send":[{"Queue":"q","MessageBody":"y","Set":"s"}]`},
		{"ChangeMessageVisibility", `"ReceiptHandle":"$H","VisibilityTimeout":0,"Progress":"p"`},
		{"PeekMessage", `"Filter":{"State":"done"}`},
		{"PeekMessage", `"Filter":{"Set":"s"}`},
		{"DeleteMessage", `"Filter":{"State":"finished"}`},
	} {
		a.expectError(a.action("q", test[0], "%s", strings.ReplaceAll(test[1], "$H", h)), 409, fsm.CodeUpgradeUnfinished)
	}
	a.expectError(a.do("POST", "/v1/sets", `{"name":"s","queue":"q"}`), 409, fsm.CodeUpgradeUnfinished)
	a.showsJob(a.peekJob("q", id), `"State":"leased"`)
	a.shows(a.action("q", "ChangeMessageVisibility", `"ReceiptHandle":%q,"VisibilityTimeout":9`, h), `{}`)
	a.shows(a.action("q", "DeleteMessageBatch", `"Entries":[{"Id":"a","ReceiptHandle":%q}]`, h), `{"Failed":[]}`)

	a.node.notReady = []string{"it is catching up"} // so its level may be old
	a.expectError(a.action("q", "PeekMessage", `"Filter":{"State":"done"}`), 503, cluster.CodeNoLeader)
	a.rejectsWith(a.action("q", "SendMessage", `"MessageBody":"x","KeepSeconds":-1`), 400, fsm.CodeInvalid, "KeepSeconds must")
}
