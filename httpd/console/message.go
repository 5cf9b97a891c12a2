package console

import (
	"cmp"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"html/template"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/query"
)

const (
	maxShownBytes  = 64 << 10 // of a body or a result
	maxExportBytes = 16 << 20
	maxTrail       = 100 // earlier pages in the address of a list
	maxIndented    = 500 // objects and arrays in a body. Indenting deeper ones would take much memory
)

// message is a message with its decoded content.
type message struct {
	*fsmpb.PeekedMessage
	Content fsmpb.Content
	Queue   *queue
}

func (q *queue) readMessages(query *fsmpb.PeekMessages) (all []*message, next *fsmpb.PeekPosition, err error) {
	query.Queue = q.Name
	found, err := q.page.read(&fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: query}})
	q.page.listedMS = cmp.Or(q.page.listedMS, found.GetPeek().GetReadMs())
	for _, peeked := range found.GetPeek().GetMessages() {
		m := &message{PeekedMessage: peeked, Queue: q}
		if err := m.Content.UnmarshalVT(peeked.Message.GetContent()); err != nil {
			return nil, nil, fmt.Errorf("decode message %s: %w", m.ID(), err)
		}
		all = append(all, m)
	}
	return all, found.GetPeek().GetNext(), err
}

// peek returns up to limit messages. It gives up after a few queries, and next then says where to continue.
func (q *queue) peek(f *fsmpb.MessageFilter, after *fsmpb.PeekPosition, limit int) (all []*message, next *fsmpb.PeekPosition, err error) {
	var pattern string
	if f.GetErrorPattern() != "" && !q.page.hasErrorPatterns() {
		f = proto.CloneOf(f)
		pattern, f.ErrorPattern = f.ErrorPattern, ""
	}
	next = after
	for range 1 + limit/queryItems {
		var some []*message
		some, next, err = q.readMessages(&fsmpb.PeekMessages{Filter: f, After: next, Limit: uint32(min(queryItems, limit-len(all)))})
		some = slices.DeleteFunc(some, func(m *message) bool { return !query.HasErrorPattern(m.Failures, pattern) })
		if all = append(all, some...); next == nil || len(all) == limit {
			break
		}
	}
	return all, next, err
}

// message returns nil if the queue has no message with this ID.
func (q *queue) message(id string) (*message, error) {
	number, ok := jobid.Parse(id)
	if !ok || number == 0 {
		return nil, nil
	}
	found, _, err := q.readMessages(&fsmpb.PeekMessages{Number: number})
	if errcode.Has(err, errcode.MessageNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return found[0], nil
}

// ID returns the message ID without leading zeros.
func (m *message) ID() string { return shortID(m.Number) }

func shortID(number uint64) string { return strconv.FormatUint(number, 16) }

// Link returns the address of the message's journey.
func (m *message) Link() string { return m.Queue.Link("/message", "id", m.ID()) }

// StateName returns delayed, ready, leased, dead, done, cancelled or expired.
func (m *message) StateName() string { return strings.ToLower(m.State.String()) }

// IsFinished reports whether the job is done, cancelled or expired.
func (m *message) IsFinished() bool { return isFinished(m.State) }

// IsReplaced reports whether a newer job with the same key has cancelled this one.
func (m *message) IsReplaced() bool {
	return m.ReplacedBy != 0 && m.State == fsmpb.MessageState_CANCELLED
}

// Remark says in a few words what the state alone would hide. It is empty for most messages.
func (m *message) Remark() string {
	switch {
	case m.IsRolledBack():
		return "rolled back"
	case m.Stop != nil && m.Waiting != nil:
		return "stop requested, waits for " + m.Awaited()
	case m.Waiting != nil:
		return "waits for " + m.Awaited()
	case m.Source != "":
		return "died in " + m.Source
	case m.WaitsFor != 0:
		return "waits for " + shortID(m.WaitsFor)
	case m.ReplacedBy != 0:
		return "replaced by " + shortID(m.ReplacedBy)
	case m.Stop != nil && !m.IsFinished():
		return "stop requested"
	}
	return ""
}

// MovedTo returns the queue in which a kept job is now. It is empty if the job is still in its Queue.
func (m *message) MovedTo() string { return m.PeekedMessage.Queue }

// pair is a name with its value.
type pair struct{ Name, Value string }

// Attributes returns the attributes as text.
func (m *message) Attributes() (all []pair) {
	for _, a := range m.Content.Attributes {
		all = append(all, pair{a.Name, a.GetStringValue() + base64.StdEncoding.EncodeToString(a.GetBinaryValue())})
	}
	return all
}

// Summary returns the first fields of a JSON object, or the start of another body.
func (m *message) Summary() (fields []pair) {
	d := jsontext.NewDecoder(strings.NewReader(clip(1_000, m.Content.Body)))
	if start, err := d.ReadToken(); err == nil && start.Kind() == '{' {
		for len(fields) < 3 && d.PeekKind() == '"' {
			name, err := d.ReadValue()
			field := pair{Name: strings.Trim(string(name), `"`)}
			value, valueErr := d.ReadValue()
			if err != nil || valueErr != nil {
				break
			}
			field.Value = clip(40, strings.Trim(string(value), `"`))
			fields = append(fields, field)
		}
	}
	if len(fields) == 0 {
		return []pair{{Value: clip(120, m.Content.Body)}}
	}
	return fields
}

// indented formats JSON without changing its numbers or strings. Other texts stay as they are.
func indented(text string) (out string, isJSON bool) {
	v := jsontext.Value(text)
	if !v.IsValid() {
		return text, false
	}
	if len(v) > maxShownBytes || strings.Count(text, "[")+strings.Count(text, "{") > maxIndented || v.Indent(jsontext.WithIndent("  ")) != nil {
		return text, true
	}
	return string(v), true
}

var jsonToken = regexp.MustCompile(`"(?:[^"\\]|\\.)*":?|[-\w.+]+`)

// IsJSON reports whether the body is valid JSON.
func (m *message) IsJSON() bool { return jsontext.Value(m.Content.Body).IsValid() }

// IsLong reports whether pages show only the start of the body.
func (m *message) IsLong() bool { return len(m.Content.Body) > maxShownBytes }

// HasLongResult is IsLong for the result.
func (m *message) HasLongResult() bool { return len(m.Result) > maxShownBytes }

// pretty returns the start of a user's text, escaped, and with colours if it is JSON.
func pretty(text string) template.HTML {
	text, isJSON := indented(clip(maxShownBytes, text))
	if !isJSON {
		return markup("%s", text)
	}
	var out strings.Builder
	done := 0
	for _, at := range jsonToken.FindAllStringIndex(text, -1) {
		class := "d"
		switch text[at[1]-1] {
		case ':':
			class = "k"
		case '"':
			class = "s"
		}
		out.WriteString(string(markup(`%s<span class="%s">%s</span>`, text[done:at[0]], class, text[at[0]:at[1]])))
		done = at[1]
	}
	return template.HTML(out.String()) + markup("%s", text[done:])
}

// messagesPage is the data of the first page of a queue.
type messagesPage struct {
	table[*message]
	Note     note
	Matching uint64
	Exact    bool
	Selected *message
	Problem  string // why there is no list
}

// All returns the number of matching jobs, or "all" if the page has not counted them to the end.
func (d *messagesPage) All() string {
	if d.Exact {
		return number(d.Matching)
	}
	return "all"
}

func messageList(p *page) (data any, err error) {
	if err := p.openQueue(); err != nil {
		return nil, err
	}
	d := &messagesPage{}
	if d.Note, err = p.Queue.note(); err != nil {
		return nil, err
	}
	if err := d.read(p); err != nil {
		_, d.Problem = p.explain(err)
	}
	return d, nil
}

func (d *messagesPage) read(p *page) error {
	f, err := filterOf(p.Conditions(), p.Now)
	if err != nil {
		return err
	}
	if f.queue != "" && f.queue != p.Queue.Name {
		return invalid("This page lists only " + p.Queue.Name + ". Remove the condition queue:" + f.queue + ", or open that queue.")
	}
	var at *fsmpb.PeekPosition
	trail := p.Query["after"] // where this page and the earlier ones begin
	if last := len(trail) - 1; last >= 0 {
		at, d.Previous = &fsmpb.PeekPosition{}, p.With(append(each("after", trail[:last]), "after", "")...)
		if b, err := base64.RawURLEncoding.DecodeString(trail[last]); err != nil || proto.Unmarshal(b, at) != nil {
			return invalid("This link is incomplete. Open the queue again.")
		}
	}
	if d.Rows, at, err = p.Queue.peek(f.query, at, pageRows); err != nil {
		return err
	}
	if at != nil {
		b, err := proto.Marshal(at)
		if err != nil {
			return err
		}
		trail = append(trail[max(0, len(trail)-maxTrail):], base64.RawURLEncoding.EncodeToString(b))
		d.Next = p.With(each("after", trail)...)
	}
	if d.Selected, err = p.Queue.message(p.Query.Get("id")); err != nil {
		return err
	}
	if d.Previous == "" && d.Next == "" { // the queue's number of finished jobs also counts those that have moved
		d.Matching, d.Exact = uint64(len(d.Rows)), true
		return nil
	}
	d.Matching, d.Exact, err = p.Queue.matching(f, queryItems)
	return err
}

func downloadBody(p *page) (any, error) {
	if err := p.openQueue(); err != nil {
		return nil, err
	}
	m, err := p.Queue.message(p.Query.Get("id"))
	if err != nil {
		return nil, err
	} else if m == nil {
		return nil, &errcode.Error{Code: errcode.MessageNotFound}
	}
	switch position := whole(p.Query.Get("entry")); {
	case p.Query.Has("entry") && position >= uint64(len(m.Steps)):
		return nil, invalid("The job has no such entry.")
	case p.Query.Has("entry"):
		p.download(fmt.Sprintf("%s-entry-%d.txt", m.ID(), position), []byte(m.Steps[position].Value))
	case p.Query.Get("part") == "output":
		return nil, m.downloadOutput()
	case p.Query.Get("part") == "result":
		p.download(m.ID()+"-result.txt", []byte(m.Result))
	default:
		p.download(m.ID()+".txt", []byte(m.Content.Body))
	}
	return nil, nil
}

// export downloads the messages of one queue, or the dead letters of all, as PeekMessage returns them.
func export(p *page) (any, error) {
	queues, state := p.queuesWithDead(""), "dead"
	if p.Query.Has("name") {
		if err := p.openQueue(); err != nil {
			return nil, err
		}
		queues, state = []*queue{p.Queue}, "any"
	}
	all, size := map[string][]jsontext.Value{}, 0
	for _, q := range queues {
		for after, more := "", true; more; more = after != "" {
			got := p.call(messageCall(q.Name, object{"Action": "PeekMessage", "Filter": object{"State": state}, "MaxNumberOfMessages": queryItems, "After": after}))
			if got.status != http.StatusOK {
				return nil, invalid(got.Detail)
			}
			if size += got.body.Len(); size > maxExportBytes {
				return nil, invalid("The console exports up to 16 MiB. Use the command \"fastqueue peek\" for more.")
			}
			all[q.Name], after = append(all[q.Name], got.Messages...), got.Next
		}
	}
	text, err := json.Marshal(all, json.Deterministic(true))
	if err == nil {
		p.download("messages.json", text)
	}
	return nil, err
}
