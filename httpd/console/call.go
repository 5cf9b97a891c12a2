package console

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/internal/input"
)

type object = map[string]any

// call is a request to the v1 API.
type call struct {
	method, path   string
	body           object   // nil: none
	command        []string // arguments of "fastqueue" that do the same
	idempotencyKey string
	ifVersion      string // stays out of the commands that a page shows, because users run those later
}

// apiPath returns the path of a named item.
func apiPath(collection, name string) string { return "/v1/" + collection + "/" + url.PathEscape(name) }

func messageCall(queue string, body object, command ...string) call {
	return call{method: http.MethodPost, path: apiPath("queue", queue), body: body, command: command}
}

// sends adds a request to an action.
func (a *action) sends(method, path string, body object, command ...string) {
	a.calls = append(a.calls, call{method: method, path: path, body: body, command: command})
}

// integer returns a number for the API. Other texts stay as they are, so that the API says what it allows.
func integer(text string) any {
	if n, err := input.Whole(text); err == nil {
		return n
	}
	return text
}

// reply is the response to a call, with the fields that the console needs of any request.
type reply struct {
	status int
	header http.Header
	body   bytes.Buffer

	Code        string `json:"code"`
	Detail      string `json:"detail"`
	Outcome     string `json:"outcome"`
	RequestID   string `json:"request_id"`
	Key         string `json:"key"`
	AccessKeyID string `json:"access_key_id"`
	SecretKey   string `json:"secret_access_key"`
	Token       string `json:"token"`
	Next        string
	Queue       string // to which a returned message has moved
	Messages    []jsontext.Value
	Failed      []struct{ Message string }
	Successful  []struct {
		ID        string `json:"MessageId"`
		Queue     string
		Duplicate bool
		Warnings  []warning
	}
	Warnings []warning
}

type warning struct{ Detail string }

func warnedMessages(n uint64) string {
	return plural(n, "message has a warning:", "messages have warnings. The first one:")
}

// warning returns the warnings about the first message that has any, or an empty text.
func (r *reply) warning() string {
	shown, warned := r.Warnings, uint64(0)
	for _, entry := range slices.Backward(r.Successful) {
		if len(entry.Warnings) > 0 {
			shown = entry.Warnings
			warned++
		}
	}
	var texts []string
	if warned > 0 && len(r.Successful) > 1 {
		texts = append(texts, warnedMessages(warned))
	}
	for _, w := range shown {
		texts = append(texts, w.Detail)
	}
	return strings.Join(texts, " ")
}

// Header implements http.ResponseWriter.
func (r *reply) Header() http.Header { return r.header }

// WriteHeader implements http.ResponseWriter.
func (r *reply) WriteHeader(status int) { r.status = status }

// Write implements http.ResponseWriter.
func (r *reply) Write(b []byte) (int, error) { return r.body.Write(b) }

// problem returns why a request or the first entry of a batch has failed.
func (r *reply) problem() string {
	text := r.Detail
	if len(r.Failed) > 0 {
		text = r.Failed[0].Message
	}
	if found := apiField.FindStringSubmatch(text); found != nil {
		text = cmp.Or(fieldLabels[found[1]], found[1]) + " must " + text[len(found[0]):]
	}
	return strings.TrimSuffix(text, ".") + "."
}

// apiField matches the start of a text such as "Entries[0].MessageBody must be ...".
var apiField = regexp.MustCompile(`^(?:[\w\[\]]+\.)*(\w+)(?:\[\d+\])? must `)

// fieldLabels has the names that forms show for the fields of the API.
var fieldLabels = map[string]string{
	"MessageBody": "The body", "MessageGroupId": "The group", "MessageDeduplicationId": "The deduplication key",
	"DelaySeconds": "The delay in seconds", "ReadyAt": "The time of the delivery", "PerSecond": "Messages per second",
	"Redo": "The steps to redo", "time_zone": "The time zone",
}

// rest describes the entries of a batch that have failed.
func (r *reply) rest() string {
	if len(r.Failed) == 0 {
		return ""
	}
	return ". " + number(len(r.Failed)) + " failed: " + r.problem()
}

// call sends a request as if it came from the browser, with the same address and the user's token.
func (p *page) call(c call) *reply {
	if c.ifVersion != "" {
		c.body = maps.Clone(c.body)
		c.body["if_version"] = c.ifVersion
	}
	body, err := c.json()
	var r *http.Request
	if err == nil {
		r, err = http.NewRequestWithContext(p.ctx, c.method, c.path, strings.NewReader(body))
	}
	if err != nil {
		return &reply{status: http.StatusBadRequest, Detail: err.Error()}
	}
	r.Header, r.Host, r.RemoteAddr, r.TLS = p.HTTP.Header.Clone(), p.HTTP.Host, p.HTTP.RemoteAddr, p.HTTP.TLS
	r.Header.Set("Content-Type", "application/json")
	if c.idempotencyKey != "" {
		r.Header.Set("Idempotency-Key", c.idempotencyKey)
	}
	got := &reply{header: http.Header{}}
	if p.API.ServeHTTP(got, r); got.body.Len() > 0 {
		if err := json.Unmarshal(got.body.Bytes(), got); err != nil {
			return &reply{status: http.StatusInternalServerError, Detail: err.Error(), Outcome: "unknown"}
		}
	}
	return got
}

func (c call) json() (string, error) {
	if c.body == nil {
		return "", nil
	}
	text, err := json.Marshal(c.body, json.Deterministic(true), jsontext.AllowInvalidUTF8(true))
	return string(text), err
}

// Commands returns the action for the command line and for curl. Passwords and large requests are left out.
func (a *action) Commands() ([]pair, error) {
	var commands, curls []string
	for _, c := range a.calls {
		command := "fastqueue"
		for _, word := range c.command {
			if strings.HasPrefix(word, "--") {
				command += " \\\n "
			}
			command += " " + shellWord(word)
		}
		c.body = maps.Clone(c.body)
		for name := range c.body {
			if strings.HasSuffix(name, "password") {
				c.body[name] = "PASSWORD"
			}
		}
		body, err := c.json()
		if err != nil {
			return nil, err
		}
		if len(body) > maxFormBytes {
			return nil, nil
		}
		curl := fmt.Sprintf("curl -X %s %s \\\n  -H \"Authorization: Bearer $TOKEN\"", c.method, shellWord(a.page.Address+c.path))
		if body != "" {
			curl += " \\\n  -d " + shellWord(body)
		}
		commands, curls = append(commands, command), append(curls, curl)
	}
	return []pair{{"fastqueue", strings.Join(commands, "\n")}, {"curl", strings.Join(curls, "\n")}}, nil
}

var plainWord = regexp.MustCompile(`^[\w./:,=+@%-]+$`)

// shellWord quotes a text for a POSIX shell if necessary.
func shellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
