package app

import (
	"cmp"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
	"github.com/fastqueue/fastqueue/client/internal/cronzone"
)

const (
	nameRule = "use letters, digits, - and _, and at most 80 bytes with the name of the App"
	keyRule  = `a Key needs Debounce or IfExists, and they need a Key: "once" runs a key once a ` +
		`day, "ignore" drops a send while the key's job is open, and "replace" cancels that job`
)

const defaultConcurrency = 10

var (
	validName  = regexp.MustCompile(`^[\w-]+$`)
	validQueue = regexp.MustCompile(`^[\w-][\w.-]{0,79}$`)
)

// queue is a declaration without its types.
type queue struct {
	app               *App
	name              string
	isTopic, isRemote bool
	isLimiter         bool
	settings          map[string]any
	schedule          map[string]any // nil: none
	handler           client.Handler
	batch             apphook.Batch // without a Size: none
	skipsMiddleware   bool
	declaredIn        string // see currentTest
}

// hasWorker reports whether the queue is a job type that this App runs.
func (q *queue) hasWorker() bool { return !q.isTopic && !q.isLimiter && !q.isRemote }

// AnyJob is a *Job with any payload and result.
type AnyJob interface {
	Queue() string
	takesDead(payload reflect.Type) bool
}

// Define declares a job type with the queue APP.NAME. Use None for no payload or no result.
func Define[In, Out any](a *App, name string, options ...Options[In]) *Job[In, Out] {
	require(validName.MatchString(name), name, nameRule)
	o := optional(options)
	j := &Job[In, Out]{sender: declare(a, name, "job", &o), ownConcurrency: optional(options).Concurrency}
	tags := map[string]string{}
	maps.Copy(tags, a.defaults.Tags)
	maps.Copy(tags, o.Tags)
	if len(tags) > 0 {
		j.settings["tags"] = tags
	}
	if o.IfExists != "" && o.Debounce == 0 { // Debounce implies one
		j.settings["if_exists"] = o.IfExists
	}
	var topics []string
	for _, topic := range o.On {
		require(o.Key == nil && o.Group == nil, name, "with On, give Key and Group to the topic")
		topics = union(topics, []string{topic.name})
		j.settings["topics"] = topics
	}
	if in := reflect.TypeFor[In](); o.OnDead != nil {
		require(o.OnDead.takesDead(in), name, "OnDead needs a job that takes app.Dead[%s]", in)
		require(o.DeadLetterQueue == "", name, "OnDead excludes DeadLetterQueue: choose one")
		j.settings["on_dead"] = o.OnDead.Queue()
	}
	require(o.Cron != "" || o.TimeZone == "", name, "TimeZone needs Cron")
	if o.Cron != "" {
		conflict := cronzone.Conflict(o.Cron, o.TimeZone)
		require(conflict == "", name, "%s", conflict)
		require(!o.FIFO && o.Key == nil && o.Group == nil, name,
			"Cron excludes FIFO, Key and Group: its runs never overlap")
		require(decode("null", new(In)) == nil, name, "Cron sends no payload: use app.None")
		j.schedule = map[string]any{
			"name": j.name, "queue": j.name, "cron": o.Cron, "time_zone": cmp.Or(o.TimeZone, "UTC"),
			"message": map[string]string{"MessageBody": "null", "MessageDeduplicationId": "cron", "IfExists": "ignore"},
		}
	}
	require(o.Concurrency != Off && o.Debounce != Off, name, "Concurrency and Debounce cannot be Off")
	j.handler.Concurrency, j.handler.TimeLimit = cmp.Or(o.Concurrency, defaultConcurrency), max(o.TimeLimit, 0)
	return j
}

// Remote declares a job type that another program creates and runs. It takes only Key, Group,
// IfExists and Debounce. A name with a dot is the full name of a queue.
func Remote[In, Out any](a *App, name string, options ...Options[In]) *Job[In, Out] {
	return &Job[In, Out]{sender: declare(a, name, "remote", new(optional(options)))}
}

// DefineTopic declares a topic. It takes only Key, Group, DeduplicationWindow, FIFO, Tags and Labels.
// A name with a dot is the full name of a topic that another program creates.
func DefineTopic[In any](a *App, name string, options ...Options[In]) *Topic[In] {
	t := &Topic[In]{declare(a, name, "topic", new(optional(options)))}
	t.settings["topic"] = true
	if tags := optional(options).Tags; len(tags) > 0 {
		t.settings["tags"] = maps.Clone(tags)
	}
	return t
}

func declare[In any](a *App, name, kind string, o *Options[In]) sender[In] {
	q := &queue{app: a, name: name, isTopic: kind == "topic", isRemote: true, declaredIn: currentTest()}
	q.isLimiter = kind == "limiter"
	if !strings.Contains(name, ".") {
		q.name, q.isRemote = a.name+"."+name, kind == "remote"
	}
	require(name != "" && validQueue.MatchString(q.name), name, nameRule)
	require(a.find(q.name) == nil, name, "it is declared twice: choose another name")
	q.settings = readOptions(name, kind, o, a.defaults)
	if o.Debounce > 0 {
		require(o.IfExists == "", name, `Debounce excludes IfExists, because it means "replace"`)
		o.IfExists = client.IfExistsReplace
	}
	choices := []client.IfExists{"", "once", "ignore", "signal", "replace", "update"}
	require(slices.Contains(choices, o.IfExists), name, "IfExists must be one of %q", choices[1:])
	replaces := o.IfExists == "replace" || o.IfExists == "update"
	require(!o.FIFO || !replaces, name, `FIFO excludes Debounce, "replace" and "update"`)
	require(q.isTopic || (o.Key == nil) == (o.IfExists == ""), name, keyRule)
	require(!q.isTopic || q.isRemote || o.Key == nil || o.DeduplicationWindow > 0, name,
		"a topic keeps no jobs, so its Key needs DeduplicationWindow: how long it drops repeats")
	a.queues = append(a.queues, q)
	return sender[In]{q, o.Key, o.Group, o.IfExists, o.Debounce}
}

func (a *App) find(name string) *queue {
	if i := slices.IndexFunc(a.queues, func(q *queue) bool { return q.name == name }); i >= 0 {
		return a.queues[i]
	}
	return nil
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
