package httpd

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// readyAtField returns the field for a time in a zone other than UTC.
func readyAtField(at time.Time) string {
	return fmt.Sprintf(`"ReadyAt":%q`, at.In(time.FixedZone("", 2*3600)).Format(time.RFC3339Nano))
}

func TestMessagesAreReadyAtTheirTime(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.must("POST", "/v1/queue/q", testSend)
	first := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`))
	a.must("PATCH", "/v1/queues/q", `{"delay":900,"visibility_timeout":3600}`)
	ready := func(want int) {
		t.Helper()
		if r := a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","MaxNumberOfMessages":10}`); len(r.fields["Messages"].([]any)) != want {
			t.Errorf("got %s, want %d messages", r.body, want)
		}
	}
	soon, past := readyAtField(a.node.Now().Add(time.Minute+time.Millisecond)), readyAtField(time.Time{})
	a.must("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"x",`+soon+`}`)
	a.must("POST", "/v1/queue/q", `{"Action":"SendMessageBatch","Entries":[{"Id":"queue","MessageBody":"x"},`+
		`{"Id":"soon","MessageBody":"x",`+soon+`},{"Id":"past","MessageBody":"x",`+past+`}]}`)
	a.must("POST", "/v1/queue/q", `{"Action":"DeleteMessage","ReceiptHandle":"`+first+`","Send":[{"Queue":"q","MessageBody":"x",`+soon+`}]}`)
	ready(1)
	a.node.advance(time.Minute)
	ready(0)
	a.node.advance(time.Second)
	ready(3)
}

// The delay shrinks between two attempts, and they are still the same request.
func TestRetryWithReadyAt(t *testing.T) {
	for _, send := range []string{`{"Action":"SendMessage","MessageBody":"x",%s}`, `{"Action":"SendMessageBatch","Entries":[{"Id":"1","MessageBody":"x",%s}]}`} {
		a := newStateAPI(t)
		a.must("POST", "/v1/queues", `{"name":"q"}`)
		at := a.node.Now().Add(time.Minute)
		first := a.keyed("q", fmt.Sprintf(send, readyAtField(at)), "k")
		for range 2 {
			a.node.advance(40 * time.Second)
			a.expectReplay(first, a.keyed("q", fmt.Sprintf(send, `"ReadyAt":"`+at.UTC().Format(time.RFC3339)+`"`), "k"))
		}
		for _, other := range []string{readyAtField(at.Add(time.Second)), `"DelaySeconds":0`, `"DelaySeconds":60`} {
			a.expectError(a.keyed("q", fmt.Sprintf(send, other), "k"), 409, errcode.KeyReused)
		}
		a.expectStored("q", 1)
	}
}

func TestWrongReadyAt(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q","retention":3600}`)
	a.must("POST", "/v1/queues", `{"name":"f","fifo":true}`)
	const send = `{"Action":"SendMessage","MessageBody":"x","MessageGroupId":"g",`
	tomorrow := readyAtField(a.node.Now().Add(24 * time.Hour))
	for _, c := range []struct{ path, body, want string }{
		{"/v1/queue/q", send + `"ReadyAt":"2027-01-20T10:00:00"}`, "ReadyAt must be a time with its offset"},
		{"/v1/queue/q", send + `"ReadyAt":""}`, "ReadyAt must be a time with its offset"},
		{"/v1/queue/q", send + `"ReadyAt":1800000000}`, "ReadyAt must be a string"},
		{"/v1/queue/q", send + `"ReadyAt":"9999-01-20T10:00:00Z"}`, "ReadyAt must be at most ten years"},
		{"/v1/queue/q", send + tomorrow + `,"DelaySeconds":0}`, "ReadyAt must not be given with DelaySeconds"},
		{"/v1/queue/q", send + tomorrow + `}`, "ReadyAt must be less than 3600"},
		{"/v1/queue/f", send + tomorrow + `}`, "cannot have Priority, DelaySeconds or ReadyAt"},
		{"/v1/schedules", `{"name":"s","cron":"* * * * *","queue":"q","message":{"MessageBody":"x",` + tomorrow + `}}`, "message.ReadyAt is not a field"},
	} {
		if r := a.expectError(a.do("POST", c.path, c.body), 400, errcode.Invalid); !strings.Contains(r.text("detail"), c.want) {
			t.Errorf("%s: %s, want %s", c.body, r.text("detail"), c.want)
		}
	}
}
