package httpd

import (
	"bufio"
	"context"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// The fuzz targets send requests to a server with the real state machine in memory. Every response
// must match the API document, and the memory for a request must be limited.

// remoteNode is a stateNode that encodes queries, as a forwarding node does.
type remoteNode struct{ *stateNode }

func (n remoteNode) Read(ctx context.Context, q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	b, err := proto.Marshal(q)
	if err != nil {
		return nil, err
	}
	sent := &fsmpb.Query{}
	if err := proto.Unmarshal(b, sent); err != nil {
		return nil, err
	}
	result, err := n.stateNode.Read(ctx, sent)
	if u := result.GetUser(); u != nil && u.PasswordHash == "" { // only the admin of the tests has none
		result = proto.CloneOf(result)
		result.GetUser().PasswordHash = cheapHash
	}
	return result, err
}

// cheapHash is a password hash with the lowest cost.
const cheapHash = "$argon2id$v=19$m=8,t=1,p=1$c2FsdHNhbHQ$a2V5a2V5a2V5a2V5a2V5a2V5"

// hostileAPI is a server that is replaced regularly, so that data of earlier requests does not add
// up.
type hostileAPI struct {
	*testAPI
	used int
}

// requestsPerServer is how many requests a server gets before it is replaced.
const requestsPerServer = 200

// members must be at least two for a transfer of the leadership.
func members() []string { return []string{"n1", "n2", "n3"} }

// newHostileAPI also converts the API's document, so that no request has to.
func newHostileAPI(f *testing.F) *hostileAPI {
	f.Helper()
	if _, err := openAPI(); err != nil {
		f.Fatal(err)
	}
	return &hostileAPI{}
}

func (h *hostileAPI) renew(t *testing.T) {
	if h.used++; h.used%requestsPerServer != 1 {
		h.t = t
		h.node.members = members()
		return
	}
	if h.testAPI != nil {
		if err := h.server.node.(remoteNode).fsm.Close(); err != nil {
			panic(err)
		}
	}
	h.testAPI = openStateAPI(t, Config{}, fsm.MaxLevel)
	h.node.members = members()
	h.use(remoteNode{h.server.node.(*stateNode)})
	h.must("POST", "/v1/queues", `{"name":"q","max_length":20,"visibility_timeout":1}`)
	h.must("POST", "/v1/queue/q", testSend)
	h.must("POST", "/v1/auth/api-keys", `{"can":["manage *"],"name":"k"}`)
	h.must("POST", "/v1/sets", `{"name":"q","queue":"q","message":{"MessageBody":"x"}}`)
}

// allowance is how much memory a request may allocate in addition to its own size.
const allowance = 1 << 20

// hashing is the memory for checking or setting a password, for this request and an earlier one.
const hashing = 48 << 20

// try sends a request and checks the response.
func (h *hostileAPI) try(t *testing.T, r *http.Request, size int, body []byte) *httptest.ResponseRecorder {
	t.Helper()
	w := httptest.NewRecorder()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	h.server.Handler().ServeHTTP(w, r)
	runtime.ReadMemStats(&after)
	bound := uint64(allowance + 8*size)
	if strings.Contains(r.URL.Path, "/auth/") {
		bound += hashing
	}
	if used := after.TotalAlloc - before.TotalAlloc; used > bound {
		t.Errorf("%s %s: %d bytes were allocated for a request of %d", r.Method, r.URL, used, size)
	}
	if isSQS(r) || queueURL.MatchString(r.URL.Path) { // the API document leaves SQS out, and these requests are not signed
		if w.Code/100 != 4 || xml.Unmarshal(w.Body.Bytes(), new(struct{})) != nil && r.Method != http.MethodHead {
			t.Errorf("%s %s: %d %s, want an error of SQS", r.Method, r.URL, w.Code, w.Body)
		}
		return w
	}
	checkResponse(t, r, w, body)
	return w
}

// checkResponse checks what all responses have in common.
func checkResponse(t *testing.T, r *http.Request, w *httptest.ResponseRecorder, body []byte) {
	t.Helper()
	if w.Code >= 500 || w.Code < 200 {
		t.Fatalf("%s %s: %d %s", r.Method, r.URL, w.Code, w.Body)
	}
	if w.Header().Get("X-Request-Id") == "" {
		t.Errorf("%s %s: a response without X-Request-Id", r.Method, r.URL)
	}
	checkDocumented(t, r, w, body)
	if w.Code < 400 || r.Method == http.MethodHead {
		return
	}
	var e apierror.Body
	if err := json.Unmarshal(w.Body.Bytes(), &e); err != nil || e.Detail == "" || e.Code == "" || e.RequestID != w.Header().Get("X-Request-Id") {
		t.Errorf("%s %s: %d %s does not match the API document: %v", r.Method, r.URL, w.Code, w.Body, err)
	}
	if e.Outcome == apierror.OutcomeUnknown {
		t.Errorf("%s %s: %s, but nothing was proposed", r.Method, r.URL, w.Body)
	}
	if w.Body.Len() > 2<<10 {
		t.Errorf("%s %s: an error of %d bytes", r.Method, r.URL, w.Body.Len())
	}
}

// checkDocumented compares a response with the API document.
func checkDocumented(t *testing.T, r *http.Request, w *httptest.ResponseRecorder, body []byte) {
	t.Helper()
	c, err := apiChecker()
	if err != nil {
		t.Fatal(err)
	}
	x := exchange{r.Method, r.URL.RequestURI(), body, w.Code, w.Header(), w.Body.Bytes()}
	op, _, _ := c.find(r.Method, r.URL.EscapedPath())
	if op == nil {
		err = c.checkNowhere(x)
	} else {
		err = c.checkResponse(op, x)
	}
	if err != nil {
		t.Errorf("%s %s: %v", r.Method, r.URL, err)
	}
}

// writeRoutes returns the routes with a request body, with names in their paths.
func writeRoutes() (targets [][2]string) {
	for _, rt := range routes(new(Server)) {
		if rt.kind == write {
			targets = append(targets, [2]string{rt.method, strings.NewReplacer(":name", "q", ":id", "1", ":prefix", "q").Replace(rt.path)})
		}
	}
	return targets
}

// hostileBodies are invalid, deeply nested, huge or misleading.
func hostileBodies() []string {
	bodies := []string{
		"", "null", "[]", `"x"`, "{", "{}", "{}{}", "\x00", "\xff\xfe{}", "\xef\xbb\xbf{}", `{"Action":1}`, `{"Action":null}`, `{"":{}}`,
		strings.Repeat("[", 500), strings.Repeat(`{"a":`, 500), `{"Action":"SendMessage","MessageBody":` + strings.Repeat("[", 500),
		`{"Action":"SendMessage","MessageBody":"\ud800"}`, "{\"Action\":\"SendMessage\",\"MessageBody\":\"a\xffb\"}",
		`{"Action":"SendMessage","MessageBody":"\u0000","DelaySeconds":1e400}`,
		`{"Action":"SendMessage","MessageBody":"x","MessageAttributes":{"a":{"DataType":"Binary","BinaryValue":"AA=\n="}}}`,
		`{"Action":"SendMessage","MessageBody":"x","MessageAttributes":{"a":"1","b":{"DataType":"Number","StringValue":"1e999999"}}}`,
		`{"Action":"SendMessageBatch","Entries":[{"Id":"1","MessageBody":"x"},{"Id":"1","MessageBody":"y"}]}`,
		`{"Action":"SendMessageBatch","Entries":[null,{},{"Id":"` + strings.Repeat("é", 100) + `"}]}`,
		`{"Action":"ReceiveMessage","MaxNumberOfMessages":99999999999999999999,"WaitTimeSeconds":-1}`,
		`{"Action":"ReceiveMessage","VisibilityTimeout":0,"MaxNumberOfMessages":10,"SystemAttributeNames":["All","All"]}`,
		`{"Action":"ReceiveMessage","DeleteReceiptHandles":["","\u0000",null]}`,
		`{"Action":"DeleteMessage","ReceiptHandle":"0\r\r\r0000000\n\n\n\n\n\n0000000\r\r\r\r\r000000000"}`,
		`{"Action":"DeleteMessageBatch","Entries":[{"Id":"1","ReceiptHandle":"AAAAAAAAAAEAAAAAAAAAAQAAAAEAAAAAAAAAAA"}]}`,
		`{"Action":"ChangeMessageVisibility","ReceiptHandle":"x","VisibilityTimeout":-0}`,
		`{"Action":"ChangeMessageVisibilityBatch","Entries":[{"Id":"1","ReceiptHandle":"x","VisibilityTimeout":43201}]}`,
		`{"name":"../q","max_length":1.0,"visibility_timeout":1e1}`, `{"name":"q2.fifo"}`, `{"name":"n","max_length":18446744073709551616}`,
		`{"Action":"SendMessage","MessageBody":"x","Priority":-10,"MessageGroupId":"\u0000"}`, `{"Action":"SendMessage","MessageBody":"x","MessageDeduplicationId":"a\r\nb"}`,
		`{"Action":"SendMessageBatch","Entries":[{"Id":"1","MessageBody":"x","MessageDeduplicationId":"k"},{"Id":"2","MessageBody":"x","MessageDeduplicationId":"k","Priority":9}]}`,
		`{"Action":"DeleteMessage","MessageDeduplicationId":"k","MessageGroupId":"g"}`, `{"Action":"DeleteMessage","Filter":{"State":"dead","Stat":1},"x":1}`,
		`{"Action":"ReturnMessageBatch","Entries":[{"Id":"1","MessageDeduplicationId":"k","DelaySeconds":315360000},{"Id":"2","MessageId":"1","MessageGroupId":"g"}]}`,
		`{"Action":"SignalMessage","MessageDeduplicationId":"k","Name":"\u0000","Value":"v"}`,
		`{"Action":"ChangeMessageVisibility","ReceiptHandle":"r","VisibilityTimeout":1,"Step":{"Name":"n","Error":"e"}}`,
		`{"Action":"ReturnMessage","ReceiptHandle":"r","Wait":{"Kind":"call","Name":"n","Queue":"q","Children":[{"MessageBody":"x"},null]}}`,
		`{"Action":"PeekMessage","MessageDeduplicationId":"k"}`, `{"Action":"PeekMessage","Filter":{"MessageGroupId":"\ud83d\ude00"}}`,
		`{"name":"t","fifo":true,"tags":{"a":"b","a":"c"}}`, `{"tags":{"":"","a=b":"","\u0000":"x"}}`, `{"tags":{"a":{"a":{"a":[]}}}}`, `{"tags":{"a":"b"},"remove_tags":["a",null]}`,
		`{"name":"s","sqs_attributes":{"Policy":"\u0000"},"deduplicate_content":true}`, `{"paused":1,"fifo":null}`, `{"retention":59.0,"max_message_bytes":0}`,
		`{"username":"a\u202eb","password":"correct horse"}`, `{"username":"admin","password":"` + strings.Repeat("p", 2000) + `"}`,
		`{"username":"admin","old_password":"","new_password":"\u0000\u0000\u0000\u0000\u0000\u0000\u0000\u0000"}`,
		`{"refresh_token":"..\n"}`, `{"refresh_token":"eyJhbGciOiJub25lIn0.e30."}`,
		`{"name":"k","expires_in_days":4294967297}`, `{"name":"\u2028"}`, `{"can":["admin\u0000"]}`, `{"can":["look *"]}`, `{"name":"n1/../n2"}`,
		`{"Action":"SendMessage","MessageBody":"x","KeepSeconds":4294967297,"Set":"q"}`, `{"Action":"SendMessage","MessageBody":"x","KeepSeconds":1,"Set":"q"}`,
		`{"Action":"SendMessageBatch","Entries":[{"Id":"1","MessageBody":"x","Set":"q\"}"},{"Id":"2","MessageBody":"x","Set":null}]}`,
		`{"Action":"DeleteMessage","ReceiptHandle":"x","Result":"\ud800"}`, `{"Action":"DeleteMessageBatch","Entries":[{"Id":"1","MessageId":"1","Result":"\u0000"}]}`,
		`{"Action":"ChangeMessageVisibility","ReceiptHandle":"x","VisibilityTimeout":1,"Progress":"\u001b[2J"}`,
		`{"Action":"PeekMessage","MessageDeduplicationId":"k","WaitFor":"key","WaitTimeSeconds":1e1}`, `{"Action":"PeekMessage","Filter":{"State":"finished","Set":"\u0000"}}`,
		`{"name":"s","queue":"q","message":{"MessageBody":"x","KeepSeconds":1,"MessageAttributes":{"fastqueue.set":""}}}`, `{"keep_finished":1,"max_finished":0}`,
	}
	return bodies
}

// FuzzBody sends any body to every route that has one.
func FuzzBody(f *testing.F) {
	targets := writeRoutes()
	for i, b := range hostileBodies() {
		if strings.Contains(b, "Action") {
			for j, target := range targets {
				if target[1] == "/v1/queue/q" {
					f.Add(uint8(j), []byte(b))
				}
			}
			continue
		}
		for j := range targets {
			if (i+j)%4 == 0 {
				f.Add(uint8(j), []byte(b))
			}
		}
	}
	h := newHostileAPI(f)
	f.Fuzz(func(t *testing.T, route uint8, body []byte) {
		h.renew(t)
		target := targets[int(route)%len(targets)]
		r := httptest.NewRequest(target[0], target[1], strings.NewReader(string(body)))
		r.Header.Set("Authorization", "Bearer "+h.adminToken())
		h.try(t, r, len(body), body)
		h.node.advance(time.Second)
	})
}

// FuzzTarget sends any path and query string that HTTP allows.
func FuzzTarget(f *testing.F) {
	for _, target := range []string{
		"/v1/queue/q", "/v1/queue/a%2fb", "/v1/queue/%00", "/v1/queue/%ff", "/v1/queue/..%2f..%2fetc", "/v1/queue/" + strings.Repeat("%41", 100), "/v1/queue/",
		"/v1/queues?limit=1&after=%ff", "/v1/queues?limit=0", "/v1/queues?limit=99999999999999999999", "/v1/queues?limit=1&limit=2", "/v1/queues?after=%",
		"/v1/queues?consistency=stale&consistency=", "/v1/queues?;", "/v1/queues?prefix=%00", "/v1/queues?prefix=..", "/v1/queues?tag=%ff", "/v1/queues?tag===", "/v1/queues?details=true&tag=a%3Db&prefix=q",
		"/v1/queues/q/groups?after=%0a&limit=1", "/v1/queues/%2e/groups", "/v1/queues?a=%zz", "/v1/queues/q?consistency=linearizable", "/v1/queues/%71",
		"/v1/auth/api-keys?created_by=%00&limit=1000", "/v1/auth/api-keys/18446744073709551616", "/v1/auth/api-keys/-1", "/v1/auth/users?limit=1", "/v1/auth/users/a%0ab",
		"/v1/sets?limit=1&after=%ff", "/v1/sets/q?wait=256", "/v1/sets/q?wait=1&consistency=stale", "/v1/sets/q?cancel=true", "/v1/sets/%22/seal", "/v1/sets/q/seal",
		"/v1/cluster/members/%2e%2e", "/v1/cluster/join-tokens/%0d%0aX:1", "/v1/cluster", "/metrics?queue=*", "/metrics?queue=[", "/metrics?queue=" + strings.Repeat("*", 200) + "b",
		"/metrics?queue=a&queue=%ff", "//v1//queues", "/v1/../v1/queues", "/V1/QUEUES", "/v1/queues/", "http://other/v1/queues", "*", "/livez?x=1", "/openapi.json", "/docs", "/readyz",
		"/000000000000/q", "/000000000000/q?Action=PurgeQueue", "/?Action=ListQueues", "/?Action",
	} {
		for _, method := range []string{"GET", "POST", "DELETE"} {
			f.Add(method, target)
		}
	}
	f.Add("PATCH", "/v1/queues/q")
	f.Add("CONNECT", "a:1")
	f.Add("HEAD", "/v1/queues?limit=1")
	f.Add("PRI", "*")
	h := newHostileAPI(f)
	f.Fuzz(func(t *testing.T, method, target string) {
		head := fmt.Sprintf("%s %s HTTP/1.1\r\nHost: x\r\n\r\n", method, target)
		r, err := http.ReadRequest(bufio.NewReader(strings.NewReader(head)))
		if err != nil || len(head) > 32<<10 || len(r.Header) > 0 {
			return
		}
		h.renew(t)
		r.RemoteAddr = "127.0.0.1:1"
		r.Header.Set("Authorization", "Bearer "+h.adminToken())
		h.try(t, r, len(head), nil)
	})
}

// FuzzHeaders sends any credential. Only the existing token and key may work.
func FuzzHeaders(f *testing.F) {
	h, token := newHostileAPI(f), newAPI(f).adminToken()
	key := strings.Repeat("A", 43)
	for _, authorization := range []string{
		"", "Bearer", "Bearer ", "Bearer  ", "bearer " + token, "Bearer " + token + " ", "Bearer " + token + "x", "Bearer " + token[:len(token)-1], "Basic YTpi",
		"Bearer eyJhbGciOiJub25lIn0.e30.", "Bearer " + strings.Repeat("a.", 5000), "Bearer fqk_", "Bearer fqk_" + key, "Bearer fqk_" + key + "A", "Local x", "Local",
		"Bearer eyJhbGciOiJIUzI1NiIsImtpZCI6IigifQ.e30.AAAA", "Bearer ...", "Bearer \xff\x00", "Bearer " + strings.Repeat("=", 43),
	} {
		f.Add(authorization, "", "")
		f.Add(authorization, "fqk_"+key, "id")
	}
	f.Add("", "fqk_"+key[:42], "\xff")
	f.Add("", token, strings.Repeat("x", 200))
	valid := func(keys *fsmpb.Keys, text string) bool {
		_, err := auth.ParseAccess(signingKeys(keys), text, h.node.Now())
		return err == nil
	}
	f.Fuzz(func(t *testing.T, authorization, apiKey, id string) {
		h.renew(t)
		r := httptest.NewRequest("GET", "/v1/queues", nil)
		for name, value := range map[string]string{"Authorization": authorization, "X-Api-Key": apiKey, "X-Request-Id": id} {
			if value != "" {
				r.Header.Set(name, value)
			}
		}
		w := h.try(t, r, len(authorization)+len(apiKey)+len(id), nil)
		_, text, _ := strings.Cut(authorization, " ")
		if w.Code == 200 && !valid(h.node.keys, strings.TrimSpace(text)) {
			t.Errorf("%q and %q opened a door", authorization, apiKey)
		}
		if got := w.Header().Get("X-Request-Id"); strings.ContainsFunc(got, decode.IsUnseen) || len(got) > maxRequestIDBytes {
			t.Errorf("the request id %q is given back as %q", id, got)
		}
	})
}
