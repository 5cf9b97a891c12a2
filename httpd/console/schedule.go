package console

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"math"
	"net/http"
	"regexp"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/cluster/cron"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

// schedule is a schedule with what addRuns has found out.
type schedule struct {
	*fsmpb.Schedule
	Target    *queue
	Runs      []run  // from newest to oldest
	IsPartial bool   // only a part of the queue was searched
	Unknown   remark // why the runs cannot be shown
}

func (s schedule) due() int64 {
	if s.Paused || s.NextMs == 0 {
		return math.MaxInt64
	}
	return s.NextMs
}

// Signals reports whether a job with the key gets the message, so that a duplicate is not skipped.
func (s schedule) Signals() bool { return s.Message.GetIfExists() == fsmpb.IfExists_AS_SIGNAL }

// Duplicate returns the ID of the message that had the key at the last planned time.
func (s schedule) Duplicate() string { return jobid.Format(s.DuplicateOf) }

var (
	everyMinutes = regexp.MustCompile(`^\*/(2|3|4|5|6|10|12|15|20|30) \* \* \* \*$`)
	atTime       = regexp.MustCompile(`^(\d+) (\d+|\*) (\d+|\*) \* ([0-7]|1-5|\*)$`)
)

// Zone returns the time zone of the cron expression.
func (s schedule) Zone() string { return cmp.Or(s.TimeZone, "UTC") }

// NextRuns returns the next planned times in the zone of the schedule.
func (s schedule) NextRuns() (times []time.Time) {
	zone, err := cron.Zone(s.Zone())
	for next := time.UnixMilli(s.NextMs); err == nil && s.due() != math.MaxInt64 && !next.IsZero() && len(times) < runsInRow; {
		times = append(times, next.In(zone))
		next, err = cron.Next(s.Cron, s.Zone(), next)
	}
	return times
}

// Job returns the message that the schedule sends.
func (s schedule) Job() (*message, error) {
	m := &message{PeekedMessage: &fsmpb.PeekedMessage{Message: &fsmpb.Message{
		Group: s.Message.GetGroup(), Key: s.Message.GetKey(), Priority: s.Message.GetPriority(),
	}}}
	return m, m.Content.UnmarshalVT(s.Message.GetContent())
}

// Words describes the usual cron expressions, and only adds the zone to others.
func (s schedule) Words() string {
	if s.Cron == "* * * * *" {
		return "Every minute"
	} else if m := everyMinutes.FindStringSubmatch(s.Cron); m != nil {
		return "Every " + m[1] + " min"
	}
	m := atTime.FindStringSubmatch(s.Cron)
	if m == nil {
		return s.Cron + " in " + s.Zone()
	}
	minute, hour, date, weekday := m[1], m[2], m[3], m[4]
	at := fmt.Sprintf(" at %02s:%02s %s", hour, minute, s.Zone())
	switch {
	case hour+date+weekday == "***":
		return fmt.Sprintf("Every hour, at :%02s %s", minute, s.Zone())
	case hour == "*" || date != "*" && weekday != "*":
		return s.Cron + " in " + s.Zone()
	case date != "*":
		return "Day " + date + " of each month" + at
	case weekday == "*":
		return "Every day" + at
	case weekday == "1-5":
		return "Monday to Friday" + at
	}
	return "Every " + time.Weekday(whole(weekday)%7).String() + at
}

func schedules(p *page) (any, error) {
	all, err := collect(func(last *fsmpb.Schedule) ([]*fsmpb.Schedule, bool, error) {
		found, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_ListSchedules{ListSchedules: &fsmpb.ListSchedules{After: last.GetName(), Limit: 200}}})
		for _, s := range found.GetSchedules().GetSchedules() {
			s.Message = &fsmpb.NewMessage{IfExists: s.Message.GetIfExists()} // all bodies together can be large
		}
		return found.GetSchedules().GetSchedules(), found.GetSchedules().GetMore(), err
	})
	slices.SortStableFunc(all, func(a, b *fsmpb.Schedule) int {
		return cmp.Compare(schedule{Schedule: a}.due(), schedule{Schedule: b}.due())
	})
	var rows []schedule
	failing, stuck := "", ""
	for i, s := range all {
		if p.matches(s.Name + " " + s.Queue) {
			rows = append(rows, schedule{Schedule: s})
		}
		if s.Error != "" {
			failing = s.Name + " could not send its last message: " + s.Error + "."
		}
		if i < pageRows && stuck == "" && !s.Paused {
			if q := p.Find(s.Queue); q != nil && slices.Contains([]flag{isBlocked, isStalled, isHeldBack, isFull, isPaused, hasNoWorker, hasBusyWorkers, hasMuteWorkers}, q.Flag) {
				stuck = s.Name + " runs in " + span(p.Until(s.NextMs)) + ", but its queue " + q.Problem() + "."
			}
		}
	}
	shown := paged(p, "from", rows)
	p.addRuns(shown.Rows, runsInRow)
	data := map[string]any{"Table": shown, "Count": len(all), "Note": cmp.Or(failing, stuck, "A schedule sends a message at planned times.")}
	if len(all) > 0 && !all[0].Paused {
		data["Next"] = all[0].NextMs
	}
	return data, err
}

// The fields of the dialogs for schedules.
var (
	cronField     = field{Name: "cron", Label: "Cron", Hint: "Minute, hour, day, month and day of the week, or a name such as @daily."}
	zoneField     = field{Name: "zone", Label: "Time zone"}
	queueField    = field{Name: "queue", Label: "Queue"}
	keyField      = field{Name: "key", Label: "Deduplication key", Hint: "Optional. With Ignore, a run is skipped while the last job has not ended."}
	ifExistsField = field{Name: "if_exists", Label: "If a job with this key has not ended", Options: ifExistsChoices}
)

// askPlan adds the fields that say when and where a schedule sends.
func (a *action) askPlan() (body object, flags []string) {
	body, flags = a.askTimes()
	queue := a.ask(queueField)
	body["queue"] = queue
	return body, append(flags, "--queue", queue)
}

// askTimes adds the fields that say when a schedule sends.
func (a *action) askTimes() (body object, flags []string) {
	expression, zone := a.ask(cronField.with("0 3 * * *")), a.ask(zoneField.with(a.page.Now.Location().String()))
	a.sayNextRun(expression, zone)
	return object{"cron": expression, "time_zone": zone}, []string{"--cron", expression, "--time-zone", zone}
}

func (a *action) sayNextRun(expression, zone string) {
	a.Text = "A schedule sends a message at planned times."
	if expression, zone, err := cron.Normalize(expression, zone); err == nil {
		if next, err := cron.Next(expression, zone, a.page.Now); err == nil {
			a.Text = "The next message goes out in " + span(next.Sub(a.page.Now)) + " (" + a.page.When(next.UnixMilli()) + ")."
		}
	}
}

func createSchedule(a *action) error {
	name := a.ask(field{Name: "name", Label: "Name"})
	body, flags := a.askPlan()
	text := a.ask(field{Name: "body", Label: "Body", Type: "textarea", Value: "{}"})
	m := object{"MessageBody": text}
	if group := a.ask(field{Name: "group", Label: "Group", Hint: "Only FIFO queues need one."}); group != "" {
		m["MessageGroupId"], flags = group, append(flags, "--group", group)
	}
	if key := a.ask(keyField); key != "" {
		m["MessageDeduplicationId"], flags = key, append(flags, "--key", key)
	}
	if ifExists := a.ask(ifExistsField); ifExists != "" {
		m["IfExists"], flags = ifExists, append(flags, "--if-exists", ifExists)
	}
	body["name"], body["message"] = name, m
	a.Title, a.Button, a.done.Text = "New schedule", "Create the schedule", name+" is created"
	a.sends(http.MethodPost, "/v1/schedules", body, append([]string{"schedule", "create", name, "--body", text}, flags...)...)
	return nil
}

func editSchedule(a *action) error {
	name := a.in.Get("name")
	var stored struct {
		Cron     string `json:"cron"`
		TimeZone string `json:"time_zone"`
		Queue    string `json:"queue"`
		Message  object `json:"message"`
		Version  string `json:"version"`
	}
	got := a.page.call(call{method: http.MethodGet, path: apiPath("schedules", name)})
	if got.status != http.StatusOK || json.Unmarshal(got.body.Bytes(), &stored) != nil {
		return invalid(got.problem())
	}
	form, body, command := edit{action: a}, object{}, []string{"schedule", "update", name}
	ask := func(f field, apiName, flag string) string {
		value, isChanged := form.ask(f)
		if isChanged {
			body[apiName], command = value, append(command, flag, value)
		}
		return value
	}
	expression := ask(cronField.with(stored.Cron), "cron", "--cron")
	a.sayNextRun(expression, ask(zoneField.with(cmp.Or(stored.TimeZone, "UTC")), "time_zone", "--time-zone"))
	ask(queueField.with(stored.Queue), "queue", "--queue")
	askOfMessage := func(f field, apiName, flag string) {
		f.Value, _ = stored.Message[apiName].(string)
		value, isChanged := form.ask(f)
		if !isChanged {
			return
		}
		stored.Message[apiName] = value
		if value == "" {
			delete(stored.Message, apiName)
		}
		body["message"], command = stored.Message, append(command, flag, value) // the API replaces the whole message
	}
	askOfMessage(keyField, "MessageDeduplicationId", "--key")
	askOfMessage(ifExistsField, "IfExists", "--if-exists")
	a.Title, a.Button, a.done.Text = "Change "+name, "Save "+name, name+" is changed"
	a.updates(apiPath("schedules", name), stored.Version, body, command...)
	return form.problem()
}

func changeSchedule(a *action) error {
	name, how, queue := a.in.Get("name"), a.in.Get("how"), a.in.Get("queue")
	path, command := apiPath("schedules", name), []string{"schedule", how, name}
	a.done.Text = name + " is " + how + "d"
	switch how {
	case "run":
		a.Text, a.done = "It sends its message to "+queue+" now. The planned times stay.", toast{name + " has run", link("/schedule", "name", name)}
		a.sends(http.MethodPost, path+"/run", nil, command...)
		a.finished = func(got *reply) {
			var sent struct{ Duplicate bool }
			if json.Unmarshal(got.body.Bytes(), &sent) == nil && sent.Duplicate && a.in.Get("signals") != "true" {
				a.done.Text = name + " sent nothing, because another message has its key"
			}
		}
	case "pause", "resume":
		a.Text = "A paused schedule sends nothing, and does not catch up later."
		a.sends(http.MethodPatch, path, object{"paused": how == "pause"}, command...)
	case "delete":
		a.Text, a.Cancel, a.Danger = "Messages that it has sent stay in "+queue+".", "Keep it", true
		a.sends(http.MethodDelete, path, nil, command...)
		a.next = link("/schedules")
	default:
		return invalid("A schedule can be run, paused, resumed or deleted.")
	}
	a.Button = capital(how) + " " + name
	a.Title = a.Button + "?"
	return nil
}
