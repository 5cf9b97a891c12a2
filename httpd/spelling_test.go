package httpd

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// wantIn sends a request and looks for texts in its response.
func (a *testAPI) wantIn(method, path, body string, status int, texts ...string) reply {
	a.t.Helper()
	r := a.do(method, path, body)
	for _, text := range texts {
		if !strings.Contains(r.body, text) {
			a.t.Errorf("%s: got %s, want %s in it", decode.Clip(body), decode.Clip(r.body)+r.text("detail"), text)
		}
	}
	if r.status != status {
		a.t.Errorf("%s: got %d %s, want %d", decode.Clip(body), r.status, decode.Clip(r.body), status)
	}
	return r
}

func TestOtherSpellingsMeanTheSameField(t *testing.T) {
	a := newStateAPI(t)
	a.undocumented = true // the document has one spelling
	understood := func(method, path, body string, texts ...string) {
		t.Helper()
		r := a.must(method, path, body)
		if r.header.Get(ignoredHeader) != "" || r.text("warning") != "" {
			t.Errorf("%s: ignored %s, %s", body, r.header.Get(ignoredHeader), r.body)
		}
		for _, text := range texts {
			if !strings.Contains(r.body, text) {
				t.Errorf("%s: got %s, want %s in it", body, r.body, text)
			}
		}
	}
	understood("POST", "/v1/queues", `{"Name":"f","maxAttempts":4,"visibility-timeout":90,"FIFO":true,"Tags":{"Max_Length":"x"}}`)
	understood("PATCH", "/v1/queues/f", `{"MaxLength":7}`)
	understood("GET", "/v1/queues/f", "", `"max_attempts":4`, `"visibility_timeout":90`, `"fifo":true`, `"max_length":7`, `{"Max_Length":"x"}`)
	understood("POST", "/v1/queues", `{"name":"q"}`)
	understood("POST", "/v1/queue/q", `{"message_body":"a","action":"SendMessage","delaySeconds":60,"priority":2}`)
	understood("POST", "/v1/queue/q", `{"Action":"SendMessageBatch","entries":[{"ID":"1","messageBody":"b","delay_seconds":60,"MessageGroupID":"g",`+
		`"messageAttributes":{"priority":{"dataType":"Number","stringValue":"1"}}}]}`)
	understood("POST", "/v1/queue/q", `{"Action":"PeekMessage","max_number_of_messages":2,"filter":{"state":"delayed"}}`,
		`"Priority":2`, `"MessageGroupId":"g"`, `"priority":{"DataType":"Number"`)
	understood("POST", "/v1/queue/q", `{"Action":"DeleteMessage","messageId":"1","send":[{"queue":"q","messageBody":"c"}]}`, `"Sent"`)
	understood("POST", "/v1/schedules", `{"name":"s","cron":"0 3 * * *","timeZone":"Asia/Tokyo","queue":"q","message":{"messageBody":"x"}}`, "Asia/Tokyo")
	a.wantIn("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"x","priority":10}`, 400, "Priority must be")
	a.wantIn("POST", "/v1/queue/q", `{"Action":"SendMessageBatch","entries":[{"x":1}]}`, 400, "Allowed fields: Id, MessageBody")
	a.wantIn("POST", "/v1/queue/q", `{"Action":"SendMessageBatch","Entries":[{"Id":"1","id":"2"}]}`, 400, "Entries[0].id must be given only once")
}

func TestNearMissesGetAWarning(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	const send = `{"Action":"SendMessage","MessageBody":"x",`
	for _, c := range []struct {
		path, body string
		status     int
		want       string
	}{
		{"/v1/queues", `{"name":"a","max_attempt":3}`, 201, `"max_attempt" was ignored. Did you mean max_attempts?`},
		{"/v1/queues", `{"nmae":"b"}`, 400, `"nmae" was ignored. Did you mean name?`},
		{"/v1/queues", `{"name":"c","colour":1,"username":"x"}`, 201, ``},
		{"/v1/queue/q", send + `"Delay":9,"Priorty":1}`, 200, `"Delay" was ignored. Did you mean DelaySeconds? "Priorty" was ignored. Did you mean Priority?`},
		{"/v1/queue/q", send + `"ready_at":"soon"}`, 200, `"ready_at" was ignored. Did you mean ReadyAt?`},
		{"/v1/queue/q", send + `"Priority":1,"priority":"high"}`, 200, `"priority" was ignored. Did you mean Priority?`},
		{"/v1/queue/q", send + `"action":"mail"}`, 200, `"action" was ignored. Did you mean Action?`},
		{"/v1/queue/q", `{"Action":"ReceiveMessage","WaitTimeSecond":1}`, 200, `"WaitTimeSecond" was ignored. Did you mean WaitTimeSeconds?`},
		{"/v1/queue/q", `{"Action":"DeleteMessage","MessageId":"1","Sends":[]}`, 200, `"Sends" was ignored. Did you mean Send?`},
	} {
		if r := a.do("POST", c.path, c.body); r.status != c.status || r.text("warning") != c.want || r.header.Get(ignoredHeader) == "" {
			t.Errorf("%s: got %d %s, want %d with the warning %s", c.body, r.status, r.body, c.status, c.want)
		}
	}
}

func TestEncodingsOfABody(t *testing.T) {
	a := newStateAPI(t)
	a.undocumented = true // the checker reads only plain UTF-8
	a.must("POST", "/v1/queues", "\ufeff"+`{"name":"q"}`)
	a.must("POST", "/v1/queue/q", "\ufeff"+`{"Action":"SendMessage","MessageBody":"`+"\ufeffé"+`"}`)
	a.wantIn("POST", "/v1/queue/q", "\ufeff"+`{"Action":"PeekMessage","MessageId":"1"}`, 200, "\"Body\":\"\ufeffé\"")
	a.must("POST", "/v1/cluster/join-tokens", "\ufeff\r\n")
	for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
		for _, mark := range []string{"", "\ufeff"} {
			var body []byte
			for _, unit := range utf16.Encode([]rune(mark + testSend)) {
				body = order.AppendUint16(body, unit)
			}
			for _, path := range []string{"/v1/queue/q", "/v1/queues", "/v1/schedules"} {
				a.wantIn("POST", path, string(body), 400, "not as UTF-16", apierror.CodeInvalidJSON)
			}
		}
	}
	a.wantIn("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"caf`+"\xe9"+`"}`, 400, "Save text as UTF-8")
}

func TestFormsOfANumber(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	for _, number := range []string{"600.0", "6e2", "6.00E+2", "60000e-2"} {
		a.must("PATCH", "/v1/queues/q", `{"visibility_timeout":1}`)
		a.wantIn("PATCH", "/v1/queues/q", `{"visibility_timeout":`+number+`}`, 200, `"visibility_timeout":600`)
	}
	for _, number := range []string{"0.5", "600.01", "1e30", "1e999", "-1.0", `"soon"`} {
		a.wantIn("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"x","DelaySeconds":`+number+`}`, 400, "DelaySeconds must be a whole number")
	}
	a.wantIn("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"x","DelaySeconds":"45"}`, 400, "DelaySeconds must be a number, not a string")
	a.wantIn("PATCH", "/v1/queues/q", `{"retention":"3600"}`, 400, "retention must be a number, not a string")
	a.wantIn("PATCH", "/v1/queues/q", `{"paused":"true"}`, 400, "paused must be true or false, not a string")
}

func TestDeleteWithAHandleIgnoresTheID(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.must("POST", "/v1/queue/q", testSend)
	h := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`))
	second := a.must("POST", "/v1/queue/q", testSend).text("MessageId")
	both := fmt.Sprintf(`{"Action":"DeleteMessage","ReceiptHandle":%q,"MessageId":%q}`, h, second)
	a.must("POST", "/v1/queue/q", both)
	a.expectError(a.do("POST", "/v1/queue/q", both), 404, errcode.MessageNotFound)
	a.must("POST", "/v1/queue/q", fmt.Sprintf(`{"Action":"DeleteMessage","MessageId":%q}`, second))
}
