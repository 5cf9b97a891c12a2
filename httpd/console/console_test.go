package console

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestFilesAreSmall(t *testing.T) {
	for name, limit := range map[string]int{"/console.js": 20_000, "/style.css": 15_000} {
		var zipped bytes.Buffer
		z := gzip.NewWriter(&zipped)
		if _, err := z.Write(files()[name].content); err != nil || z.Close() != nil || zipped.Len() > limit {
			t.Errorf("%s has %d bytes with gzip, %v", name, zipped.Len(), err)
		}
	}
}

func TestEveryPageHasATemplate(t *testing.T) {
	for path, rt := range routes {
		if rt.template != "" && templates().Lookup(rt.template+".html") == nil {
			t.Errorf("%s has no template", path)
		}
	}
}

func TestLoginsLeadOnlyToTheConsole(t *testing.T) {
	for link, want := range map[string]string{
		"/console/queue?name=a": "/console/queue?name=a", "//evil.example/console": "/console", "/console/../..//evil.example": "",
		"javascript:alert(1)": "", "/console/backup": "", `/\evil.example`: "",
	} {
		if got := localPath(link); got != want {
			t.Errorf("%s leads to %q", link, got)
		}
	}
}

// After an unknown outcome, the console repeats only requests that cannot take effect twice.
func TestUnknownOutcomes(t *testing.T) {
	for kind, repeats := range map[string]bool{"send": true, "pause": true, "purge": false} {
		var key string
		api := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			key = r.Header.Get("Idempotency-Key")
			http.Error(w, `{"outcome":"unknown"}`, http.StatusServiceUnavailable)
		})
		p := &page{Request: &Request{HTTP: httptest.NewRequest("POST", Path, nil), API: api}, ctx: t.Context(), response: &Response{},
			Form: url.Values{"do": {kind}, "queue": {"q"}, "count": {"1"}, "confirmed": {"yes"}}}
		if next := p.act(); next != "" || !p.Action.Unsure || p.Action.Checking != repeats || kind == "send" && (key == "" || p.Action.Attempt() != key) {
			t.Errorf("%s: %+v", kind, p.Action)
		}
	}
}

func TestCancelledTaskShowsItsReason(t *testing.T) {
	p := &page{Now: time.Now(), Tasks: []*fsmpb.Task{{Create: &fsmpb.CreateTask{Queue: "a"}, Status: fsmpb.TaskStatus_CANCELLED, EndedMs: 1,
		Error: &fsmpb.Error{Code: errcode.TargetNotFound, Queue: "b"}}}}
	var html bytes.Buffer
	if err := templates().ExecuteTemplate(&html, "tasks", p); err != nil || !bytes.Contains(html.Bytes(), []byte("Cancelled, because there is no queue b")) {
		t.Errorf("%s, %v", &html, err)
	}
}

func TestSendFormExplainsCeleryArguments(t *testing.T) {
	for body, want := range map[string]bool{
		`{"task": "add", "args": "(1,)", "body": "[[1], {}, {}]", "content-type": "application/json", "properties": {}}`: true,
		`{"task": "add", "args": [1]}`: false,
	} {
		p := pageOfJob(&fsmpb.PeekedMessage{}, fsmpb.Verb_ADMIN)
		p.Action = &action{page: p, Kind: "send", in: url.Values{"body": {body}}}
		p.Data, _ = sendForm(p)
		var html bytes.Buffer
		err := templates().ExecuteTemplate(&html, "send.html", p)
		if err != nil || bytes.Contains(html.Bytes(), []byte("only for display")) != want {
			t.Errorf("%s: %s, %v", body, &html, err)
		}
	}
}
