package console

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/internal/input"
)

// maxFollowed is the number of sent messages that the send page follows.
const maxFollowed = 5

// ifExistsChoices are the values of IfExists with their labels.
var ifExistsChoices = []pair{
	{"", "The deduplication window decides"},
	{"ignore", "Ignore: send nothing"},
	{"replace", "Replace it, and start the delay again"},
	{"update", "Update it, and keep its time"},
	{"once", "Once: send nothing, also if it is dead, done or stopped"},
	{"signal", "Signal: give it the body"},
}

var errNoKey = invalid("Enter a deduplication key, because only a key finds the existing job.")

// followed is a message that was sent from the page.
type followed struct {
	ID      string
	Message *message // nil: it has left the queue
}

// sendPage is the data of the send page.
type sendPage struct {
	Action     *action
	Values     url.Values
	Attributes []pair
	Text       string // the body
	IsJSON     bool
	Queue      *queue
	Original   *message
	Followed   []followed
	IfExists   []pair
}

// IsCeleryTask reports whether the body is a task of Celery with a copy of its arguments for display.
func (d *sendPage) IsCeleryTask() bool { return d.IsJSON && isCeleryTask(d.Text) }

func isCeleryTask(body string) bool {
	lacks := func(field string) bool { return !strings.Contains(body, `"`+field+`":`) }
	return !slices.ContainsFunc([]string{"task", "args", "content-type", "properties"}, lacks)
}

func sendForm(p *page) (data any, err error) {
	d := &sendPage{Action: p.Action, IfExists: ifExistsChoices}
	q := p.Find(p.Query.Get("name"))
	if q == nil && (p.Query.Has("copy") || p.Query.Has("sent")) {
		q, _ = p.queueNamed(p.Query.Get("name")) // it may be temporary, or gone
	}
	if q != nil && !q.IsTopic() && !q.IsLimiter() && p.Lacks("receive", q.Name) == "" {
		if d.Original, err = q.message(p.Query.Get("copy")); err != nil {
			return nil, err
		}
		for _, id := range first(maxFollowed, p.Query["sent"]) {
			m, err := q.message(id)
			if err != nil {
				return nil, err
			}
			d.Followed = append(d.Followed, followed{id, m})
		}
	}
	if d.Action == nil || d.Action.Kind != "send" {
		d.Action = &action{page: p, in: formOf(p.Query.Get("name"), d.Original)}
		d.Action.describeSend(delivery{}, 1)
	}
	d.Values, d.Text, d.Attributes = d.Action.in, d.Action.text("body"), attributesOf(d.Action.in)
	d.Queue = p.Find(d.Values.Get("queue"))
	var formatted string
	formatted, d.IsJSON = indented(d.Text)
	switch row := int(whole(d.Values.Get("remove"))); {
	case d.Values.Has("format"):
		d.Text = formatted
	case d.Values.Has("add"):
		d.Attributes = append(d.Attributes, pair{})
	case d.Values.Has("remove") && row < len(d.Attributes):
		d.Attributes = slices.Delete(d.Attributes, row, row+1)
	}
	return d, nil
}

// formOf fills the form with a copy of a message, which may be nil.
func formOf(queue string, m *message) url.Values {
	form := url.Values{"queue": {queue}, "times": {"1"}, "priority": {"0"}, "nonce": {rand.Text()}}
	if m != nil {
		form.Set("body", m.Content.Body)
		form.Set("group", m.Message.Group)
		form.Set("priority", fmt.Sprint(m.Message.Priority))
		if m.KeepS != m.Queue.Settings.GetKeepFinishedS() {
			form.Set("keep", fmt.Sprint(m.KeepS))
		}
		for _, a := range m.Attributes() {
			form.Add("attribute", a.Name)
			form.Add("value", a.Value)
		}
		if m.Message.Key != "" && !slices.Contains(form["attribute"], fsm.CopyAttribute) { // Otherwise its worker would claim that key.
			form.Add("attribute", fsm.CopyAttribute)
			form.Add("value", jobid.Format(m.Number))
		}
	}
	return form
}

func attributesOf(form url.Values) (all []pair) {
	for i, name := range first(min(len(form["value"]), limits.MaxAttributes+1), form["attribute"]) {
		all = append(all, pair{name, form["value"][i]})
	}
	return all
}

func sendMessages(a *action) error {
	a.Button = "Send"
	times := whole(cmp.Or(a.in.Get("times"), "1"))
	when, err := parseDelivery(a.in.Get("delay"), a.page.Now)
	_, keepErr := a.keep()
	size := len(a.text("body"))
	for _, name := range []string{"attribute", "value", "group", "key", "priority", "queue"} {
		size += len(strings.Join(a.in[name], ""))
	}
	switch {
	case a.in.Get("queue") == "":
		return invalid("Enter the name of a queue.")
	case err != nil:
		return err
	case a.in.Get("if_exists") != "" && a.in.Get("key") == "":
		return errNoKey
	case keepErr != nil:
		return keepErr
	case times < 1 || times > limits.MaxBatchEntries || int(times)*size > limits.MaxMessageBytes:
		return invalid("You can send 1 to 1,000 messages at once, with up to 1 MiB together.")
	}
	a.describeSend(when, int(times))
	return nil
}

// keep returns for how many seconds the job stays after its end. Nil means as the queue says, and 0 not at all.
func (a *action) keep() (*int64, error) {
	text := strings.TrimSpace(a.in.Get("keep"))
	if text == "" {
		return nil, nil
	}
	seconds, err := input.Seconds(text)
	if err != nil || seconds < 0 || seconds > int64(limits.MaxKeep.Seconds()) {
		return nil, invalid("Write how long the job is kept like this: 90s, 15m or 7d. The limit is " + span(limits.MaxKeep) + ".")
	}
	return &seconds, nil
}

// delivery says when a message is ready. The zero value means as the queue says.
type delivery struct {
	isNow   bool // even if the queue has a delay
	seconds int64
	at      string // in the form of RFC 3339
}

// parseDelivery reads a delay, or a time in the zone of now.
func parseDelivery(text string, now time.Time) (delivery, error) {
	text = strings.TrimSpace(text)
	if text == "" || strings.EqualFold(text, "now") {
		return delivery{isNow: text != ""}, nil
	}
	if strings.ContainsAny(text[1:], "-:/") {
		at, err := input.NextTime(text, now)
		switch {
		case err != nil:
			return delivery{}, invalid("Delivery: " + err.Error() + ".")
		case !at.After(now):
			return delivery{}, invalid("The time of the delivery is in the past.")
		}
		return delivery{at: at.Format(time.RFC3339)}, nil
	}
	delay, err := input.Duration(text)
	switch {
	case err != nil:
		return delivery{}, invalid("Delivery: " + err.Error() + ", or a time such as 18:00 or 2030-12-24 18:00.")
	case delay < 0:
		return delivery{}, invalid("Write the delivery as a delay such as 90s, 15m or 7d, without a minus sign.")
	}
	return delivery{isNow: delay < time.Second, seconds: int64(delay.Seconds())}, nil
}

func (a *action) describeSend(when delivery, times int) {
	queue := a.in.Get("queue")
	m, command := object{"MessageBody": a.text("body")}, []string{"send", cmp.Or(queue, "QUEUE")}
	option := func(field, flag string, value any) {
		if value != "" && value != int64(0) {
			m[field], command = value, append(command, flag, fmt.Sprint(value))
		}
	}
	option("DelaySeconds", "--delay", when.seconds)
	q := a.page.Find(queue)
	if when.isNow && (q == nil || q.IsTopic() || q.Settings.GetDelayS() > 0) { // a FIFO queue refuses even 0
		m["DelaySeconds"], command = 0, append(command, "--delay", "0")
	}
	option("ReadyAt", "--at", when.at)
	option("Priority", "--priority", integer(a.in.Get("priority")))
	option("MessageGroupId", "--group", a.in.Get("group"))
	option("MessageDeduplicationId", "--key", a.in.Get("key"))
	option("IfExists", "--if-exists", a.in.Get("if_exists"))
	if keep, _ := a.keep(); keep != nil {
		m["KeepSeconds"], command = *keep, append(command, "--keep", fmt.Sprint(*keep))
	}
	attributes := object{}
	for _, one := range attributesOf(a.in) {
		if one != (pair{}) {
			attributes[one.Name], m["MessageAttributes"] = one.Value, attributes
			command = append(command, "--attribute", one.Name+"="+one.Value)
		}
	}
	entries := make([]object, times)
	for i := range entries {
		entries[i] = maps.Clone(m)
		entries[i]["Id"] = strconv.Itoa(i)
	}
	a.Button = strings.TrimSuffix("Send "+count(times, "message")+" to "+queue, " to ")
	a.calls = []call{messageCall(cmp.Or(queue, "QUEUE"), object{"Action": "SendMessageBatch", "Entries": entries}, append(command, "--", a.text("body"))...)}
	a.finished = func(got *reply) { a.follow(queue, got) }
}

// follow reports what was sent, and adds the first message to those that the page follows.
func (a *action) follow(queue string, got *reply) {
	stored := 0
	for _, m := range got.Successful {
		if !m.Duplicate {
			stored++
		}
	}
	ids := []string{strings.TrimLeft(strings.ReplaceAll(got.Successful[0].ID, "-", ""), "0")}
	a.done = toast{count(stored, "message") + " sent to " + queue, link("/queue/message", "name", queue, "id", ids[0])}
	if signals := len(got.Successful) - stored; signals > 0 && a.in.Get("if_exists") == "signal" {
		a.done.Text = count(len(got.Successful), "message") + " sent to " + queue + ", " +
			plural(signals, "as a signal", "as signals") + " for the job with this key"
	} else if stored < len(got.Successful) {
		a.done.Text += ", because the deduplication key is taken"
	}
	a.done.Text += got.rest()
	if q := a.page.Find(queue); q != nil && q.IsTopic() { // the ID names no message
		ids, a.done.Link = nil, q.Link("")
		found, err := a.page.read(&fsmpb.Query{Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: queue}}})
		if err == nil && len(found.GetQueue().GetSubscribers()) == 0 {
			a.done.Text = "Nobody gets this, because the topic " + queue + " has no subscribers"
		}
	} else if a.page.Query.Get("name") == queue {
		ids = append(ids, a.page.Query["sent"]...)
	}
	a.next = link("/send", append(each("sent", first(maxFollowed, ids)), "name", queue)...)
}
