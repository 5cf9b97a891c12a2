package main

import (
	"fmt"
	"maps"
	"reflect"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/queue"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/setting"
)

// settingValues are settings of a queue by their names in the API.
type settingValues map[string]any

// allSettings returns a value for each setting that is neither its default nor that of another one. An update changes all
// that can change.
func allSettings(update bool) settingValues {
	text := strconv.FormatBool(update)
	all := settingValues{
		"dead_letter_queue": "dead-" + text, "tags": map[string]string{"team": text}, "sqs_attributes": map[string]string{"Policy": text},
		"topics": []string{"topic-" + text}, "labels": []string{"group", "order-" + text},
	}
	for i, s := range setting.All {
		n := min(s.Min+100+2*int64(i), s.Max-1)
		switch {
		case s.Fixed && update, s.Name == "topic", s.Name == "limiter": // these cannot have the others; see TestTopics and TestLimiters
		case s.Retired:
		case s.Switch:
			all[s.Name] = !update
		case update:
			all[s.Name] = n + 1
		default:
			all[s.Name] = n
		}
	}
	return all
}

// fieldsByName returns the fields of the struct that v points to, by their names in the API.
func fieldsByName(v any) map[string]reflect.Value {
	fields := map[string]reflect.Value{}
	value := reflect.ValueOf(v).Elem()
	for _, field := range reflect.VisibleFields(value.Type()) {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" {
			fields[name] = value.FieldByIndex(field.Index)
		}
	}
	return fields
}

// fill sets the fields of a struct of the client, and returns the names of those that have no value.
func (f fieldTest) fill(target any, values settingValues) (rest map[string]reflect.Value) {
	f.Helper()
	rest = fieldsByName(target)
	for name, value := range values {
		field, ok := rest[name]
		if !ok {
			f.Errorf("%T has no field for %s", target, name)
			continue
		}
		if field.Kind() == reflect.Pointer {
			field.Set(reflect.New(field.Type().Elem()))
			field = field.Elem()
		}
		field.Set(reflect.ValueOf(value))
		delete(rest, name)
	}
	return rest
}

func (f fieldTest) wantSettings(want settingValues) {
	f.Helper()
	q, err := f.api.Queue(f.Context(), f.name)
	f.check(err)
	got := fieldsByName(&q)
	for name, value := range want {
		if field, ok := got[name]; !ok || !reflect.DeepEqual(field.Interface(), value) {
			f.Errorf("client.QueueDetails has %v for %s, want %v", field, name, value)
		}
	}
}

// createTopics creates the topics of allSettings.
func (f fieldTest) createTopics() {
	for _, name := range []string{"topic-false", "topic-true"} {
		f.done(f.api.EnsureQueue(f.Context(), name, client.QueueSettings{Topic: true, FIFO: true}))
	}
}

func (f fieldTest) queueSettings() {
	f.createTopics()
	var settings client.QueueSettings
	for name := range f.fill(&settings, allSettings(false)) {
		// on_dead excludes dead_letter_queue, and limited_by excludes delete_when_idle. See TestOnDead and TestLimiters.
		if name != "topic" && name != "on_dead" && name != "limiter" && name != "limited_by" {
			f.Errorf("this test needs a value for %s of client.QueueSettings", name)
		}
	}
	f.done(f.api.CreateQueue(f.Context(), f.name, settings))
	f.wantSettings(allSettings(false))
	f.wantFilled(f.stored(&fsmpb.Query{Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: f.name}}}).GetQueue().GetSettings(), "topic", "on_dead", "limiter", "limited_by", "workflow", "deploy_record")

	var update client.QueueUpdate
	for name := range f.fill(&update, allSettings(true)) {
		if name != "remove_tags" && name != "remove_subscribers" && name != "nonblocking_topics" && name != "lift_pauses" && name != "delete_up_to" && name != "if_version" && name != "on_dead" && name != "limited_by" {
			f.Errorf("this test needs a value for %s of client.QueueUpdate", name)
		}
	}
	f.done(f.api.UpdateQueue(f.Context(), f.name, update))
	want := allSettings(false)
	maps.Copy(want, allSettings(true))
	f.wantSettings(want)
}

func (f fieldTest) queueCommand() {
	f.createTopics()
	for _, verb := range []string{"create", "update"} {
		want := allSettings(verb == "update")
		delete(want, "sqs_attributes") // only for clients of Amazon SQS
		delete(want, "paused")         // has commands of its own
		args := []string{"queue", verb, f.name}
		for name, value := range want {
			if tags, ok := value.(map[string]string); ok {
				name, value = "tag", "team="+tags["team"]
			} else if list, ok := value.([]string); ok {
				value = strings.Join(list, ",")
			}
			args = append(args, fmt.Sprintf("--%s=%v", strings.ReplaceAll(name, "_", "-"), value))
		}
		f.command("", args...)
		f.wantSettings(want)
	}
}

// applyQueue creates a queue from a file, and changes it with another.
func (f fieldTest) applyQueue() {
	f.createTopics()
	want := settingValues{}
	for _, update := range []bool{false, true} {
		maps.Copy(want, allSettings(update))
		delete(want, "delete_when_idle") // files have no temporary queues
		want["paused"] = true            // only an operator resumes
		want["dead_letter_queue"] = fmt.Sprint(f.name, "-", update)
		entry := maps.Clone(want)
		entry["name"] = f.name
		if update { // a file cannot exchange a topic in one step
			f.apply(map[string][]any{"queues": {settingValues{"name": f.name, "fifo": want["fifo"], "topics": []string{"topic-false", "topic-true"}}}})
		}
		f.apply(map[string][]any{"queues": {entry, settingValues{"name": want["dead_letter_queue"], "fifo": true}}})
		f.wantSettings(want)
	}
}

// queueShow wants each setting to make a difference to the table of "queue show".
func (f fieldTest) queueShow() {
	shown := func(values settingValues) string {
		var q client.QueueDetails
		f.fill(&q, values)
		var text strings.Builder
		table := tabwriter.NewWriter(&text, 0, 0, 1, ' ', 0)
		queue.DetailTable(&q)(table)
		f.check(table.Flush())
		return text.String()
	}
	for name := range allSettings(false) {
		others := allSettings(false)
		delete(others, name)
		if name != "sqs_attributes" && shown(others) == shown(allSettings(false)) {
			f.Errorf("queue show does not show %s", name)
		}
	}
}
