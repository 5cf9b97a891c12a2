package httpd

import (
	"context"
	"crypto/rand"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
	"github.com/fastqueue/fastqueue/internal/since"
)

// upgradingNode rejects the commands that older nodes do not know, as a leader does during an upgrade.
type upgradingNode struct {
	*stateNode
	level uint32
}

func (n upgradingNode) Level() uint32 { return n.level }

func (n upgradingNode) HasLevel(level uint32) bool { return n.level >= level }

func (n upgradingNode) Receive(ctx context.Context, c *fsmpb.Command, _ time.Duration) (*fsmpb.Result, error) {
	if n.level < fsm.WorkflowLevel { // like cluster.Node
		c.GetReceiveMessage().Tries = false
	}
	if n.level < fsm.RollbackLevel {
		c.GetReceiveMessage().Rollbacks = false
	}
	result, err := n.Propose(ctx, c)
	if err == nil {
		n.fsm.FillMessages(result.GetReceive())
	}
	return result, err
}

func (n upgradingNode) Propose(ctx context.Context, c *fsmpb.Command) (*fsmpb.Result, error) {
	command, err := proto.Marshal(c)
	if err != nil {
		return nil, err
	}
	if !fsm.Known(command, n.level) {
		return nil, &fsm.Error{Code: fsm.CodeUpgradeUnfinished}
	}
	return n.stateNode.Propose(ctx, c)
}

func newUpgradingAPI(t *testing.T, level uint32) *api {
	t.Helper()
	a := newStateAPIAt(t, Config{}, max(level, fsm.MinLevel))
	a.use(upgradingNode{a.server.node.(*stateNode), level})
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	return a
}

// Nodes of 0.2 ignore these fields, also if their values are invalid.
func TestNewFieldsAreIgnoredDuringAnUpgrade(t *testing.T) {
	a := newUpgradingAPI(t, 1)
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
	a := newUpgradingAPI(t, 1)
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

	a.node.levelUnknown = true // although it is ready
	a.expectError(a.action("q", "PeekMessage", `"Filter":{"State":"done"}`), 503, cluster.CodeNoLeader)
	a.rejectsWith(a.action("q", "SendMessage", `"MessageBody":"x","KeepSeconds":-1`), 400, fsm.CodeInvalid, "KeepSeconds must")
}

// Nodes of 0.3 ignore these fields, and reject the other requests.
func TestFieldsOfLevel3DuringAnUpgrade(t *testing.T) {
	a := newUpgradingAPI(t, 2)
	a.undocumented = true // some values are invalid
	a.must("POST", "/v1/queues", `{"name":"running"}`)
	const (
		send   = `POST /v1/queue/q {"Action":"SendMessage","MessageBody":"x",`
		finish = `POST /v1/queue/running {"Action":"DeleteMessage",`
		next   = `"Send":[{"Queue":"q","MessageBody":"y"}]`
	)
	try := func(request string) reply {
		if strings.HasPrefix(request, finish) {
			id, h := a.startJob("running", `,"IfExists":null,"MessageDeduplicationId":"`+rand.Text()+`"`)
			key := a.peekJob("running", id).fields["Messages"].([]any)[0].(map[string]any)["MessageDeduplicationId"].(string)
			request = strings.NewReplacer("$H", h, "$K", key).Replace(request)
		}
		parts := append(strings.SplitN(request, " ", 3), "")
		return a.do(parts[0], parts[1], parts[2])
	}
	for _, test := range [][2]string{
		{`POST /v1/queues {"name":"a"}`, ``},
		{`POST /v1/queues {"name":"b","max_per_period":5,"rate_period":1,"keep_finished":9}`, `["max_per_period","rate_period"]`},
		{`POST /v1/queues {"name":"c","rate_period":0,"freshAttempts":true}`, `["freshAttempts","rate_period"]`},
		{`PATCH /v1/queues/q {"max_length":99}`, ``},
		{`POST /v1/queues {"name":"d","topic":false,"topics":[],"delete_when_idle":0}`, ``},
		{`POST /v1/queues {"name":"e","topic":true}`, `["topic"]`},
		{`POST /v1/queues {"name":"f","topics":["e"],"delete_when_idle":1}`, `["delete_when_idle","topics"]`},
		{`PATCH /v1/queues/q {"topics":[],"remove_subscribers":["f"]}`, `["remove_subscribers","topics"]`},
		{`GET /v1/queues?temporary=false`, ``},
		{`PATCH /v1/queues/q {"max_per_period_per_group":1,"fresh_attempts":false}`, `["fresh_attempts","max_per_period_per_group"]`},
		{send + `"MessageDeduplicationId":"k","IfExists":"replace","KeepSeconds":5}`, `["IfExists"]`},
		{send + `"IfExists":"ignore"}`, `["IfExists"]`},
		{send + `"IfExists":7}`, `["IfExists"]`},
		{`POST /v1/queue/q {"Action":"ReceiveMessage","History":true}`, `["History"]`},
		{finish + `"MessageDeduplicationId":"$K"}`, ``},
		{finish + `"MessageDeduplicationId":"$K","Ended":true}`, `["Ended"]`},
		{finish + `"ReceiptHandle":"$H","Ended":true,"Result":"r"}`, `["Ended"]`},
		{finish + `"ReceiptHandle":"$H",` + next + `}`, ``},
		{finish + `"ReceiptHandle":"$H","Overflow":true,` + next + `}`, `["Overflow"]`},
		{`GET /v1/workers`, ``},
	} {
		if r := try(test[0]); r.status >= 300 || r.header.Get(ignoredHeader) != test[1] {
			t.Errorf("%s: %d %s, ignored %s; want %s", test[0], r.status, r.body, r.header.Get(ignoredHeader), test[1])
		}
	}
	a.shows(a.do("GET", "/v1/queues/b", ""), `{"keep_finished":9,"max_per_period":0,"rate_period":60}`)
	const act, unique = `POST /v1/queue/q {"Action":`, `"MessageBody":"x","MessageDeduplicationId":"k","IfExists":"ignore"`
	for _, request := range []string{
		act + `"SendMessageBatch","Entries":[{"Id":"a",` + unique + `}]}`,
		act + `"DeleteMessageBatch","Entries":[{"Id":"a","MessageDeduplicationId":"k","Ended":true}]}`,
		act + `"ReturnMessage","MessageDeduplicationId":"k","Ended":true}`,
		act + `"PeekMessage","MessageDeduplicationId":"k","Ended":true}`,
		act + `"PeekMessage","Filter":{"SentAfter":"2026-01-01T00:00:00Z"}}`,
		act + `"DeleteMessage","Filter":{"SentAfter":"2026-01-01T00:00:00Z"}}`,
		finish + `"ReceiptHandle":"$H","Send":[{"Queue":"q",` + unique + `}]}`,
		`POST /v1/schedules {"name":"s","cron":"0 0 * * *","queue":"q","message":{` + unique + `}}`,
		`GET /v1/jobs?key=k`,
		`GET /v1/queues?temporary=true`,
	} {
		a.expectError(try(request), 409, fsm.CodeUpgradeUnfinished)
	}
	a.expectStored("q", 5)
	a.expectStored("running", 1)
}

func TestSettingsHaveTheirLevels(t *testing.T) {
	levels := since.Fields{"remove_subscribers": fsm.TopicsLevel, "nonblocking_topics": 4, "lift_pauses": fsm.JobPauseLevel} // only in an update
	fields := (&fsmpb.QueueSettings{}).ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		if level, _ := proto.GetExtension(fields.Get(i).Options(), fsmpb.E_Level).(uint32); level > 1 {
			levels[strings.TrimSuffix(string(fields.Get(i).Name()), "_s")] = level
		}
	}
	if !reflect.DeepEqual(levels, since.Setting) {
		t.Errorf("since.Setting is %v, but fsmpb.QueueSettings has %v", since.Setting, levels)
	}
}

func TestOptionsHaveTheirLevels(t *testing.T) {
	original := []string{"MessageBody", "MessageAttributes", "DelaySeconds", "Priority", "MessageGroupId", "MessageDeduplicationId"}
	samples := map[reflect.Type]string{
		reflect.TypeFor[decode.Integer](): "1", reflect.TypeFor[*string](): `"s"`, reflect.TypeFor[bool](): "true",
	}
	a := newAPI(t)
	a.undocumented = true // a sample need not fit the schema
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	for _, f := range reflect.VisibleFields(reflect.TypeFor[wire.DirectFields]()) {
		name := decode.JSONName(f)
		if f.Anonymous || slices.Contains(original, name) {
			continue
		}
		if !strings.Contains(f.Tag.Get("json"), "case:strict") {
			t.Errorf("%s lacks the tag case:strict", name)
		}
		if name == "ReadyAt" { // the node turns it into a delay
			continue
		}
		sample := samples[f.Type]
		if name == "IfExists" {
			sample = `"ignore"`
		}
		if r := a.action("q", "SendMessage", `"MessageBody":"x",%q:%s`, name, sample); r.status != 200 {
			t.Fatalf("this test needs a valid value for %s: %s", name, r.body)
		}
		command, err := proto.Marshal(a.node.commands[len(a.node.commands)-1])
		if level := since.Send[name]; err != nil || level < 2 || !fsm.Known(command, level) || fsm.Known(command, level-1) {
			t.Errorf("since.Send has the level %d for %s, which is not that of its command (%v)", level, name, err)
		}
	}
}

// A cluster that knows the fields of level 2 must not lose them because a request also has one of level 3.
func TestOnlyFieldsAboveTheLevelAreIgnored(t *testing.T) {
	for level, want := range map[int]string{1: `["C","B"]`, 2: `["C"]`, 3: ""} {
		leader := func(_ *Server, _ context.Context, r *request) (any, error) {
			if strings.Contains(string(r.body), "C") && level < 3 || strings.Contains(string(r.body), "B") && level < 2 {
				return nil, &fsm.Error{Code: fsm.CodeUpgradeUnfinished}
			}
			return nil, nil
		}
		r := &request{body: []byte(`{"A":1,"B":2,"C":3}`)}
		if _, err := ignoring(leader, since.Fields{"B": 2, "C": 3})(nil, t.Context(), r); err != nil || r.ignored != want {
			t.Errorf("level %d: ignored %s, %v; want %s", level, r.ignored, err, want)
		}
	}
}
