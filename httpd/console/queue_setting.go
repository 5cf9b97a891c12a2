package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/internal/input"
)

// settingRow is a row of the settings page.
type settingRow struct {
	Section, Name, Label, Unit, Help string // a section begins at its first row

	Value, Was string
	Stored     string // differs from Was if both the user and somebody else have changed the setting
	Allowed    string // the range, if the value is outside of it
}

// textSettings reads the settings whose values are texts.
var textSettings = map[string]func(*fsmpb.QueueSettings) string{
	"dead_letter_queue": (*fsmpb.QueueSettings).GetDeadLetterQueue,
	"on_dead":           (*fsmpb.QueueSettings).GetOnDead,
	"limited_by":        (*fsmpb.QueueSettings).GetLimitedBy,
	"labels":            func(s *fsmpb.QueueSettings) string { return strings.Join(s.GetLabels(), ",") },
}

func (s settingRow) isText() bool { return textSettings[s.Name] != nil }

// IsSwitch reports whether the value is true or false.
func (s settingRow) IsSwitch() bool {
	return !s.isText() && setting.Named(s.Name).Switch
}

// IsContested reports whether the user is about to replace a change that the form has not shown.
func (s settingRow) IsContested() bool {
	stored := settingRow{Name: s.Name, Value: s.Stored}
	return s.Was != s.Stored && fmt.Sprint(s.forAPI()) != fmt.Sprint(stored.forAPI())
}

// settingsOfForm returns the rows with what the user has entered. The form also has the values that it first showed, as edit.go
// explains. A row that the user has not changed follows the cluster.
func (p *page) settingsOfForm() []settingRow {
	rows := slices.Clone(settingRows)
	if p.Queue.IsTopic() {
		rows = slices.DeleteFunc(rows, func(s settingRow) bool { return !setting.FitsTopic(s.Name) && s.Name != "labels" })
		rows[0].Section = "Messages"
	}
	if p.Queue.IsLimiter() {
		rows = slices.DeleteFunc(rows, func(s settingRow) bool { return !setting.FitsLimiter(s.Name) })
	}
	for i := range rows {
		s := &rows[i]
		if s.isText() {
			s.Was = textSettings[s.Name](p.Queue.Settings)
		} else {
			s.Was = fmt.Sprint(setting.Named(s.Name).Of(p.Queue.Settings))
		}
		if s.IsSwitch() {
			s.Was = fmt.Sprint(s.Was != "0")
		}
		s.Value, s.Stored = s.Was, s.Was
		was, typed := p.Form.Get(wasPrefix+s.Name), strings.TrimSpace(p.Form.Get(s.Name))
		if p.Form.Has(wasPrefix+s.Name) && typed != was {
			s.Was, s.Value = was, typed
		}
		if !s.isText() && !s.IsSwitch() {
			limits := setting.Named(s.Name)
			if n, ok := s.forAPI().(int64); !ok || n < limits.Min || n > limits.Max {
				s.Allowed = fmt.Sprintf("A whole number from %d to %d.", limits.Min, limits.Max)
				if limits.Seconds {
					s.Allowed += " You can also write a duration such as 15m or 1d12h."
				}
			}
		}
	}
	return rows
}

// forAPI returns the number that the value means. Other texts stay as they are, so that the API says what it allows.
func (s settingRow) forAPI() any {
	parse := input.Whole
	switch {
	case s.Name == "labels":
		return strings.Fields(strings.ReplaceAll(s.Value, ",", " "))
	case s.isText():
		return s.Value
	case s.IsSwitch() && (s.Value == "true" || s.Value == "false"):
		return s.Value == "true"
	case setting.Named(s.Name).Seconds:
		parse = input.Seconds
	case strings.HasSuffix(s.Name, "_bytes"):
		parse = input.Size
	}
	if n, err := parse(s.Value); err == nil {
		return n
	}
	return s.Value
}

func changed(rows []settingRow) []settingRow {
	return slices.DeleteFunc(slices.Clone(rows), func(s settingRow) bool { return s.Value == s.Was })
}

func settings(p *page) (any, error) {
	if err := p.openQueue(); err != nil {
		return nil, err
	}
	rows := p.settingsOfForm()
	var effects []string
	for _, s := range changed(rows) {
		if s.Allowed == "" {
			effects = append(effects, p.Queue.effect(s))
		}
	}
	records, err := p.audit(&fsmpb.ListAudit{Queue: p.Queue.Name, Limit: 5})
	return map[string]any{"Rows": rows, "Changes": changed(rows), "Effects": strings.Join(effects, " "), "Records": records}, err
}

// Warning names the settings of the queue that contradict each other.
func (q *queue) Warning() string { return QueueWarning(setting.ByName(q.Settings)) }

// effect says what a change does to the messages that the queue has now.
func (q *queue) effect(s settingRow) string {
	value, _ := s.forAPI().(int64)
	switch n := uint64(value); {
	case s.Name == "max_attempts":
		return "The new limit applies to the next failure. Dead messages stay dead."
	case s.Name == "max_length" && n <= q.Length():
		return "The queue has " + count(q.Length(), "message") + ", so it will reject sends."
	case s.Name == "max_leased" && n < q.Leased:
		return "The " + count(q.Leased, "running job") + " can finish."
	case s.Name == "limited_by" && s.Value == "":
		return "The limits of " + s.Was + " no longer apply to this queue."
	case s.Name == "retention" && n > 0:
		return "Messages older than " + span(time.Duration(n)*time.Second) + " expire. If some are waiting, you must confirm their number."
	case s.Name == "fresh_attempts":
		return "Dead letters that are here already keep their attempts."
	case s.Name == "on_dead" && s.Value != "":
		return "Jobs that are dead already send no notice."
	case s.Name == "on_dead" && q.PendingNotices > 0:
		return plural(q.PendingNotices, "waiting notice is", "waiting notices are") + " deleted."
	case s.Name == "labels" && s.Value != "" && q.IsTopic():
		return "Only these labels pass from a publishing job to the subscribers."
	case s.Name == "labels" && s.Value != "":
		return "The queue indexes its jobs in the background, and searches scan them until then."
	case s.Name == "keep_finished":
		return "Jobs that are finished already keep their time."
	case s.Name == "max_finished" && n < q.Finished:
		return "The queue has " + count(q.Finished, "finished job") + ", so the oldest " + plural(q.Finished-n, "is", "are") + " deleted."
	}
	return ""
}

func updateQueue(a *action) error {
	p := a.page
	if err := p.openQueue(); err != nil {
		return err
	}
	body, command := object{}, []string{"queue", "update", p.Queue.Name}
	form := edit{action: a, hasChanges: true}
	for _, s := range changed(p.settingsOfForm()) {
		if s.IsContested() {
			form.expect(s.Name, s.Label, s.Stored)
			p.Form.Set(wasPrefix+s.Name, a.in.Get(wasPrefix+s.Name)) // the page renders its rows from there
		}
		body[s.Name] = s.forAPI()
		if names, isList := body[s.Name].([]string); isList {
			s.Value = strings.Join(names, ",")
		}
		if flag := "--" + strings.ReplaceAll(s.Name, "_", "-"); s.IsSwitch() {
			command = append(command, flag+"="+s.Value)
		} else {
			command = append(command, flag, s.Value)
		}
	}
	if a.Button = "Save"; len(body) == 0 {
		return invalid("You have not changed a setting.")
	}
	a.done.Text = count(len(body), "setting") + " of " + p.Queue.Name + " changed"
	for _, name := range []string{"dead_letter_queue", "on_dead"} {
		if target, _ := body[name].(string); target != "" && a.in.Has("confirmed") {
			if _, err := p.queueNamed(target); err != nil && p.Lacks("look", target) == "" {
				return invalid("There is no queue " + target + ". Create it first, or correct the name.")
			}
		}
	}
	if a.in.Has("loss") {
		a.Title, a.Text, a.Button, a.Danger = "Delete waiting messages?", a.in.Get("loss"), "Save and delete", true
		most := a.ask(field{Name: "delete_up_to", Label: "Delete up to", Type: "number", Hint: "Type the number to confirm. Round it up if more messages are about to expire."})
		body["delete_up_to"], command = integer(cmp.Or(most, "0")), append(command, "--delete-up-to", most)
	}
	if len(form.conflicts) == 0 || a.in.Has("trims") { // a new question would hide the conflict
		a.confirmTrim(p.Queue, body)
	}
	a.updates(apiPath("queues", p.Queue.Name), p.Queue.SettingsVersion, body, command...)
	return form.problem()
}

// QueueWarning returns sentences about the settings of a queue that contradict each other, or an empty text. setting returns
// a value by its name in the API.
func QueueWarning(option func(name string) int64) string {
	var sentences []string
	add := func(format string, values ...any) { sentences = append(sentences, fmt.Sprintf(format, values...)) }
	delay, longest := option("retry_delay"), option("max_retry_delay")
	if delay > max(longest, 1) { // 0 may turn off the default of one second
		add("max_retry_delay (%d s) cuts retry_delay (%d s). Raise max_retry_delay, or lower retry_delay.", longest, delay)
	}
	if retention := option("retention"); retention > 0 && min(delay, longest) >= retention && option("max_attempts") != 1 {
		add("Failed messages expire before their second attempt. Raise retention (%d s), or lower retry_delay (%d s).", retention, delay)
	}
	if all, each := option("max_leased"), option("max_leased_per_group"); all > 0 && each > all {
		add("max_leased (%d) cuts max_leased_per_group (%d). Raise max_leased, or lower max_leased_per_group.", all, each)
	}
	all, each, period := option("max_per_period"), option("max_per_period_per_group"), option("rate_period")
	if all > 0 && each > all {
		add("max_per_period (%d) cuts max_per_period_per_group (%d). Raise the first one, or lower the second one.", all, each)
	}
	if all <= 0 && each <= 0 && period > 0 && period != setting.Named("rate_period").Default {
		add("rate_period (%d s) has no effect without a limit. Set max_per_period or max_per_period_per_group.", period)
	}
	return strings.Join(sentences, " ")
}
