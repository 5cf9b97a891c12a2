package httpd

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

// Workers cut their reasons to a length, often in the middle of a character.
func TestCutReasonsAreStored(t *testing.T) {
	full := strings.Repeat("x", limits.MaxErrorBytes-2)
	for sent, stored := range map[string]string{
		`a\ud83d`:         "a\ufffd",
		`\ude00a`:         "\ufffda",
		"a\xc3":           "a\ufffd",
		full + "\xe2\x82": full,
		strings.Repeat("é", limits.MaxErrorBytes): strings.Repeat("é", limits.MaxErrorBytes/2),
	} {
		for _, request := range []string{`{"Error":"TEXT","ReceiptHandle":"HANDLE","Dead":true,"Action":"ReturnMessage"}`,
			`{"Action":"ReturnMessageBatch","Entries":[{"Id":"1","ReceiptHandle":"HANDLE","Dead":true,"Error":"TEXT"}]}`} {
			a := newStateAPI(t)
			a.must("POST", "/v1/queues", `{"name":"q"}`)
			a.must("POST", "/v1/queue/q", testSend)
			h := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage","Worker":"w\ud83d"}`))
			a.must("POST", "/v1/queue/q", strings.NewReplacer("TEXT", sent, "HANDLE", h).Replace(request))
			a.wantIn("POST", "/v1/queue/q", `{"Action":"PeekMessage","Filter":{"Worker":"w\ud83d"}}`, 200, `"Error":"`+stored+`"`, "\"Worker\":\"w\ufffd\"")
		}
	}
}

func TestContentStaysStrict(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	for _, body := range []string{
		`{"MessageBody":"\ud83d","Action":"SendMessage"}`,
		`{"Action":"SendMessage","MessageBody":"x","MessageAttributes":{"Error":"\ud83d"}}`,
		`{"Action":"SendMessage","MessageBody":"x","MessageGroupId":"\ud83d"}`,
		`{"Action":"ReturnMessage","Error":"\ud83d","MessageDeduplicationId":"\ud83d"}`,
	} {
		a.expectError(a.do("POST", "/v1/queue/q", body), 400, apierror.CodeInvalidJSON)
	}
	a.expectStored("q", 0)
}

func TestGroupsAndKeysInAnyLanguage(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q","fifo":true,"deduplicate_per_group":true}`)
	names := []string{" a+b&c=d%20/#?", "Acme Inc", "müller", "東京\u3000支店", "👩\u200d💻"}
	for _, name := range names {
		fields := `"MessageGroupId":"` + name + `","MessageDeduplicationId":"` + name + `"`
		send := `{"Action":"SendMessage","MessageBody":"x",` + fields + `}`
		a.expectReplay(a.keyed("q", send, "k"+name), a.keyed("q", send, "k"+name))
		a.wantIn("POST", "/v1/queue/q", send, 200, `"Duplicate":true`)
		a.wantIn("POST", "/v1/queue/q", `{"Action":"PeekMessage",`+fields+`}`, 200, fields)
		a.wantIn("POST", "/v1/queue/q", `{"Action":"PeekMessage","Filter":{"MessageGroupId":"`+name+`"}}`, 200, fields)
	}
	var listed []string
	for next := "/v1/queues/q/groups?limit=1"; next != "" && len(listed) <= len(names); {
		r := a.must("GET", next, "")
		for _, g := range r.fields["groups"].([]any) {
			listed = append(listed, g.(map[string]any)["name"].(string))
		}
		next, _, _ = strings.Cut(strings.TrimPrefix(r.header.Get("Link"), "<"), ">")
	}
	if !sameNames(listed, names) {
		t.Errorf("the pages have the groups %q", listed)
	}
	a.must("POST", "/v1/queue/q", `{"Action":"DeleteMessage","MessageGroupId":"müller","MessageDeduplicationId":"müller"}`)
	a.expectStored("q", len(names)-1)
	for _, name := range []string{`a\u0000b`, `a\n`, `\u0085`, `\ufeffa`, `a\u202e`, strings.Repeat("ü", 65)} {
		a.wantIn("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"x","MessageGroupId":"`+name+`"}`, 400, "MessageGroupId must be 1 to 128 bytes")
	}
}

func TestSpacesDoNotJoinGroupAndKey(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	a.keyed("q", `{"Action":"SendMessage","MessageBody":"x","MessageGroupId":"a b","MessageDeduplicationId":"c"}`, "k")
	a.expectError(a.keyed("q", `{"Action":"SendMessage","MessageBody":"x","MessageGroupId":"a","MessageDeduplicationId":"b c"}`, "k"), 409, errcode.KeyReused)
}
