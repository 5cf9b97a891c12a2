package plan

import (
	"encoding/json/jsontext"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// Mode says what a plan may change.
type Mode string

// Senders and workers only add, so that an old one cannot undo a deploy.
const (
	Create  Mode = "create" // creates missing queues
	Send    Mode = "send"   // also adds subscriptions
	Work    Mode = "work"   // also adds schedules, and limits that a queue has never had
	Sync    Mode = "sync"   // also changes what is declared
	Prune   Mode = "prune"  // also resets and stops what is no longer declared
	Preview Mode = "plan"   // plans like Sync, and the caller makes no change
)

// Declarations are the queues and schedules of a program or a file.
type Declarations struct {
	Mode      Mode       `json:"mode"`
	App       string     `json:"app"` // owns the undeclared queues even if Queues is empty
	Queues    []Queue    `json:"queues"`
	Schedules []Schedule `json:"schedules"`
	Remote    []string   `json:"remote"` // queues that other programs declare

	Needs         []string `json:"needs"` // the queues that a sender sends to, or that a worker runs
	SkipSchedules bool     `json:"skip_schedules"`

	// IsFile makes a missing setting mean its default.
	IsFile bool `json:"-"`
}

// Fields are the JSON of a request. As in any decoded JSON, the numbers of settings are float64.
type Fields = map[string]any

// Queue is a declared queue.
type Queue struct {
	Name     string `json:"name"`
	App      string `json:"app"`       // such as docs/python
	Defaults string `json:"defaults"`  // of a queue without App
	IfExists string `json:"if_exists"` // of a job type

	Topics            []string          `json:"topics"`
	NonblockingTopics []string          `json:"nonblocking_topics"` // only in files
	Tags              map[string]string `json:"tags"`
	SQSAttributes     map[string]string `json:"sqs_attributes"`
	Settings          Fields            `json:",embed"`
}

// LiveQueue is what the API says about a queue.
type LiveQueue struct {
	Queue
	Version      string            `json:"version"` // empty during an upgrade
	Record       map[string]string `json:"deploy_record"`
	BlocksTopics []string          `json:"blocks_topics"`
	Refusal      string            `json:"refusal"`
	MessageCount int64             `json:"message_count"`
	Dead         int64             `json:"dead"`
	Schedules    int64             `json:"schedules"` // of customers
	NeededBy     struct {
		Schedules   int64 `json:"schedules"`
		Subscribers int64 `json:"subscribers"`
	} `json:"needed_by"`
}

// Schedule is a declared schedule, or one of a cluster.
type Schedule struct {
	Name     string         `json:"name"`
	Queue    string         `json:"queue"`
	Cron     string         `json:"cron"`
	TimeZone string         `json:"time_zone,omitempty"`
	Message  jsontext.Value `json:"message,omitzero"`
	Paused   bool           `json:"paused"`

	Version string `json:"-"` // only in a cluster
}

// CanSkip reports whether a mistake in the declaration of a job type does not concern a sender or worker.
func (d *Declarations) CanSkip(q *Queue) bool {
	isNeeded := func(name string) bool { return slices.Contains(d.Needs, name) }
	mayMiss := len(q.Topics) > 0 && (d.Mode == Work || slices.ContainsFunc(q.Topics, isNeeded))
	return d.onlyAdds() && q.isJobType() && !isNeeded(q.Name) && !mayMiss
}

// Covers reports whether a plan compares a schedule.
func (d *Declarations) Covers(s *Schedule) bool {
	return !d.onlyCreates() || d.Mode == Work && slices.Contains(d.Needs, s.Queue)
}

// onlyAdds reports whether the caller is a sender or a worker.
func (d *Declarations) onlyAdds() bool { return d.Mode == Send || d.Mode == Work }

func (d *Declarations) onlyCreates() bool { return d.Mode == Create || d.onlyAdds() }

// IsSync reports whether the caller is a sync, or the preview of one.
func (d *Declarations) IsSync() bool { return !d.onlyCreates() }

// CheckTags refuses a tag that a sync would write in turns with its own record.
func (d *Declarations) CheckTags(q *Queue) error {
	for _, name := range slices.Sorted(maps.Keys(q.Tags)) {
		if d.IsSync() && setting.IsRecordEntry(name) {
			return apierror.Invalid("tags", "not have %q, because FastQueue records deploys under that name. Choose another one", name)
		}
	}
	return nil
}

var appName = regexp.MustCompile(`^[^/]+/[^/]+$`)

// Check checks the fields that the API's queues do not have.
func (q *Queue) Check() error {
	switch {
	case q.App != "" && !appName.MatchString(q.App):
		return apierror.Invalid("app", "be the name of an App and its language, such as shop/python")
	case !slices.Contains(wire.IfExistsNames, q.IfExists):
		return apierror.Invalid("if_exists", "be ignore, replace, update, once or signal")
	}
	return CheckDefaults(q.Defaults)
}

// Fields returns the request that creates the queue, without the tags of record.go.
func (q *Queue) Fields() Fields {
	fields := q.wanted()
	fields["name"], fields["topics"], fields["sqs_attributes"], fields["tags"] = q.Name, q.Topics, q.SQSAttributes, q.wantedTags()
	return fields
}

// wanted returns the declared settings, and the defaults that differ from those of the API.
func (q *Queue) wanted() Fields {
	wanted := Fields{}
	for name, value := range Defaults(q.defaults(), q.IfExists, q.number) {
		wanted[name] = float64(value)
	}
	for name, value := range q.Settings {
		if value != nil {
			wanted[name] = value
		}
	}
	return wanted
}

// isWhole reports whether a declaration also decides what it leaves out: the defaults, the kind and the subscriptions.
// Plain clients and Spring's listeners can name any queue, also one that somebody else has set up.
func (q *Queue) isWhole() bool { return q.App != "" && !isSpring(q.App) }

func isSpring(app string) bool { return strings.HasSuffix(app, "/java") }

func (q *Queue) wantedTags() map[string]string {
	tags := map[string]string{}
	maps.Copy(tags, q.Tags)
	if q.isJobType() {
		tags[appTag] = q.App
	}
	return tags
}

func (q *Queue) defaults() string {
	if q.App != "" {
		return jobDefaults
	}
	return q.Defaults
}

func (q *Queue) isJobType() bool { return q.App != "" && !q.on("topic") && !q.on("limiter") }

func (q *Queue) isOwnTopic() bool { return q.on("topic") && q.isOfItsApp(q.Name) }

// isOfItsApp reports whether a queue has the name that the App of q gives its own queues.
func (q *Queue) isOfItsApp(name string) bool {
	return q.isWhole() && strings.HasPrefix(name, Prefix(q.App))
}

// Prefix returns the start of the names that an App gives its queues.
func Prefix(app string) string {
	name, _, _ := strings.Cut(app, "/")
	return name + "."
}

func (q *Queue) on(name string) bool     { return q.Settings[name] == true }
func (q *Queue) text(name string) string { v, _ := q.Settings[name].(string); return v }

// number returns a switch as 1 or 0.
func (q *Queue) number(name string) int64 {
	if q.on(name) {
		return 1
	}
	v, _ := q.Settings[name].(float64)
	return int64(v)
}

// deathTarget returns the queue that gets the notices or the dead letters of q.
func (q *Queue) deathTarget() string { return max(q.text("on_dead"), q.text("dead_letter_queue")) }
