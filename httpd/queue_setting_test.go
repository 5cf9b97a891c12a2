package httpd

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// TestSettingsAreStored sets each setting at the creation and again later.
func TestSettingsAreStored(t *testing.T) {
	const first = `"max_attempts":3,"retry_delay":4,"max_retry_delay":5,"dead_letter_queue":"d","delay":6,"retention":60,"wait_time":7,` +
		`"max_message_bytes":1024,"paused":true,"max_leased":8,"max_leased_per_group":9,"max_per_second":10,` +
		`"max_per_period":15,"max_per_period_per_group":14,"rate_period":86400,"fifo":true,` +
		`"deduplication_window":11,"deduplicate_content":true,"deduplicate_per_group":true,"keep_finished":12,"max_finished":13,` +
		`"fresh_attempts":true,"topic":false,"delete_when_idle":0,"workflow":true,"edition":2,"limiter":false,"interruptible":true,"max_schedules":16,"on_dead":"","limited_by":"","tags":{"a":"1","b":""},"sqs_attributes":{"Policy":"{}"}`
	const changed = `"max_attempts":0,"retry_delay":0,"max_retry_delay":0,"dead_letter_queue":"","delay":0,"retention":0,"wait_time":0,` +
		`"max_message_bytes":1048576,"paused":false,"max_leased":1,"max_leased_per_group":0,"max_per_second":0,` +
		`"max_per_period":0,"max_per_period_per_group":0,"rate_period":60,"fifo":true,` +
		`"deduplication_window":0,"deduplicate_content":false,"deduplicate_per_group":false,"keep_finished":0,"max_finished":1000000,` +
		`"fresh_attempts":false,"topic":false,"delete_when_idle":0,"workflow":false,"edition":2,"limiter":false,"interruptible":false,"max_schedules":0,"on_dead":"","limited_by":"","tags":{"b":"2","c":"3"},"sqs_attributes":{}`
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q",`+first+`}`)
	if r := a.must("GET", "/v1/queues/q", ""); !strings.Contains(r.body, first) {
		t.Errorf("a new queue has %s, want %s", r.body, first)
	}
	if wait := a.server.node.WaitTime("q"); wait != 7*time.Second {
		t.Errorf("receives wait for %v", wait)
	}
	update := strings.NewReplacer(`"fifo":true,`, "", `"topic":false,"delete_when_idle":0,`, "", `"limiter":false,`, "").Replace(changed)
	update = strings.Replace(update, `"sqs_attributes":{}`, `"sqs_attributes":{"Policy":""},"remove_tags":["a","z"]`, 1)
	a.must("PATCH", "/v1/queues/q", `{`+update+`}`)
	if r := a.must("GET", "/v1/queues/q", ""); !strings.Contains(r.body, changed) {
		t.Errorf("the changed queue has %s, want %s", r.body, changed)
	}
}

// Every error names the field and what is allowed.
func TestWrongSettings(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	var many []string
	for i := range limits.MaxTags + 1 {
		many = append(many, fmt.Sprintf(`"%d":""`, i))
	}
	for field, want := range map[string]string{
		`"retention":59`:        "retention must be 0, so that messages never expire, or a whole number of seconds from 60 to 315360000.",
		`"retention":"1h"`:      "retention must be 0, so that messages never expire, or a whole number of seconds from 60 to 315360000.",
		`"paused":1`:            "paused must be true or false.",
		`"paused":"true"`:       "paused must be true or false, not a string.",
		`"wait_time":21`:        "wait_time must be a whole number from 0 to 20.",
		`"max_leased":0`:        "max_leased must be a whole number from 1 to 1000000.",
		`"tags":["a"]`:          "tags must be a JSON object.",
		`"tags":{"a":1}`:        "tags.a must be a string.",
		`"tags":{"a=b":""}`:     "tags must have names of 1 to 128 bytes without = and control characters.",
		`"tags":{"":"x"}`:       "tags must have names of 1 to 128 bytes without = and control characters.",
		`"tags":{"a":"\u0007"}`: "tags.a must be at most 256 bytes without control characters.",
		`"tags":{` + strings.Join(many, ",") + `}`: "tags must have at most 50 elements.",
		`"sqs_attributes":{"DelaySeconds":"5"}`:    "sqs_attributes must have only these attributes: FifoThroughputLimit, Kms",
	} {
		for _, r := range []reply{a.do("POST", "/v1/queues", `{"name":"new",`+field+`}`), a.do("PATCH", "/v1/queues/q", `{`+field+`}`)} {
			if a.expectError(r, 400, errcode.Invalid); !strings.HasPrefix(r.text("detail"), want) {
				t.Errorf("%s: %s, want %s", field, r.text("detail"), want)
			}
		}
	}
	for body, want := range map[string]string{
		`{"fifo":true}`:                          "fifo must not be given here, because it cannot change. Create another queue.",
		`{"tags":{"a":"1"},"remove_tags":["a"]}`: "remove_tags must not have the tag a, which tags sets.",
	} {
		if r := a.expectError(a.do("PATCH", "/v1/queues/q", body), 400, errcode.Invalid); r.text("detail") != want {
			t.Errorf("%s: %s, want %s", body, r.text("detail"), want)
		}
	}
	if r := a.do("POST", "/v1/queues", `{"name":"a.fifo"}`); r.text("detail") != `name must not end in .fifo, unless the queue is created with "fifo": true.` {
		t.Errorf("a name that ends in .fifo: %s", r.body)
	}
	a.must("POST", "/v1/queues", `{"name":"a.fifo","fifo":true}`)
}

func TestQueuesAreSelected(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"orders.paid","tags":{"team":"payments"}}`)
	a.must("POST", "/v1/queues", `{"name":"orders.sent","tags":{"team":"shipping"}}`)
	a.must("POST", "/v1/queues", `{"name":"mails"}`)
	for query, want := range map[string]string{
		"prefix=orders.": "orders.paid orders.sent", "prefix=": "mails orders.paid orders.sent", "tag=team": "orders.paid orders.sent",
		"tag=team%3Dpayments": "orders.paid", "tag=team%3Dnobody": "", "prefix=orders.s&tag=team": "orders.sent", "tag=owner": "",
	} {
		var names []string
		for _, q := range a.must("GET", "/v1/queues?"+query, "").fields["queues"].([]any) {
			names = append(names, q.(map[string]any)["name"].(string))
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s: %q, want %q", query, got, want)
		}
	}
	for query, want := range map[string]string{
		"prefix=a b": "prefix must be the start of a queue name", "tag=": "tag must be a tag such as team=payments, or only its name.",
		"tag==x": "tag must be a tag such as team=payments, or only its name.", "tags=a": `"tags" is not a parameter of this request; it has `,
	} {
		r := a.expectError(a.do("GET", "/v1/queues?"+strings.ReplaceAll(query, " ", "%20"), ""), 400, errcode.Invalid)
		if !strings.HasPrefix(r.text("detail"), want) {
			t.Errorf("%s: %s, want %s", query, r.text("detail"), want)
		}
	}
}

func TestDefaultDoesNotCutRetryDelay(t *testing.T) {
	a := newStateAPI(t)
	for i, c := range []struct {
		create, update string
		longest        float64
		warning        string
	}{
		{`"retry_delay":3600`, ``, 3600, ""},
		{`"retry_delay":60`, ``, 300, ""},
		{`"retry_delay":60`, `"retry_delay":3600`, 3600, ""},
		{`"max_retry_delay":0`, ``, 0, ""},
		{`"retry_delay":3600,"max_retry_delay":300`, ``, 300, "max_retry_delay (300 s) cuts retry_delay (3600 s)"},
		{`"max_retry_delay":60`, `"retry_delay":3600`, 60, "max_retry_delay (60 s) cuts"},
		{`"retry_delay":3600`, `"max_retry_delay":300`, 300, "max_retry_delay (300 s) cuts"},
		{`"retry_delay":3600`, `"retention":600`, 3600, "expire before their second attempt"},
		{`"retry_delay":3600,"max_attempts":1`, `"retention":600`, 3600, ""},
		{`"max_leased":5,"max_leased_per_group":6`, ``, 300, "max_leased (5) cuts max_leased_per_group (6)"},
		{`"rate_period":3600`, ``, 300, "rate_period (3600 s) has no effect"},
		{`"rate_period":3600`, `"max_per_period_per_group":1`, 300, ""},
		{`"max_per_period":5,"max_per_period_per_group":6`, ``, 300, "max_per_period (5) cuts max_per_period_per_group (6)"},
	} {
		path := fmt.Sprint("/v1/queues/q", i)
		changed := a.must("POST", "/v1/queues", fmt.Sprintf(`{"name":"q%d",%s}`, i, c.create))
		if c.update != "" {
			changed = a.must("PATCH", path, "{"+c.update+"}")
		}
		shown, warning := a.must("GET", path, ""), changed.text("warning")
		if shown.fields["max_retry_delay"] != c.longest || shown.text("warning") != warning ||
			!strings.Contains(warning, c.warning) || (warning == "") != (c.warning == "") {
			t.Errorf("%+v: max_retry_delay is %v, with the warnings %q and %q", c, shown.fields["max_retry_delay"], warning, shown.text("warning"))
		}
	}
}

func TestConsoleWarnsOfContradictingSettings(t *testing.T) {
	p := newLoginProvider(t)
	p.must("POST", "/v1/queues", `{"name":"q","retry_delay":3600,"max_retry_delay":300}`)
	p.loggedIn("ops").open("/console/queue/settings?name=q", "", 200, "max_retry_delay (300 s) cuts")
}
