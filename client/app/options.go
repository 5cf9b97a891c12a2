package app

import (
	"cmp"
	"log/slog"
	"math"
	"reflect"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// Off turns off a limit or a duration of Options, in which 0 means the default.
const Off = math.MinInt32

// Defaults apply to all job types of an App: Concurrency, TimeLimit, Logger and the settings of queues.
type Defaults = Options[any]

// Options describe a job type or a topic. Durations are whole seconds.
type Options[In any] struct {
	// Key names a job, and needs IfExists or Debounce. Group names its tenant, for fairness.
	Key, Group func(In) string `for:"job remote topic"`
	IfExists   client.IfExists `for:"job remote"`
	Debounce   time.Duration   `for:"job remote"` // a delay in which a newer job replaces this one

	On             []*Topic[In] `for:"job"` // each message of these topics becomes a job
	OnDead         AnyJob       `for:"job"` // gets a Dead[In] or Dead[any] for each dead job
	Cron, TimeZone string       `for:"job"` // such as "0 2 * * *", by default in UTC

	Concurrency int           // jobs at a time in each worker; default: 10
	TimeLimit   time.Duration // of one run; default: none

	// Logger gets the log records of the App, and of the client that the App creates for itself.
	// It is only for Defaults. nil means the default logger of log/slog.
	Logger *slog.Logger `for:"default"`

	// Tags are added to the tags of the queue. Those of a job type are added to those of Defaults.
	Tags map[string]string `for:"job default topic"`

	// Labels names up to four attributes to index for client.Client.Jobs, where "group" means the
	// group. Children and follow-up jobs inherit them. The list of a job type or a topic replaces
	// that of Defaults. A topic passes on only the labels that it names.
	Labels []string `queue:"labels" for:"job default topic"`

	// MaxSchedules is the largest number of schedules from Job.ScheduleFor, up to a million.
	// The default and Off allow none.
	MaxSchedules int `queue:"max_schedules"`

	// DeadLetterQueue is the full name of the queue to which dead jobs move, such as Refund.Queue().
	// It excludes OnDead. If that queue is a job type, its attempts begin anew.
	DeadLetterQueue string `queue:"dead_letter_queue" for:"job"`
	FreshAttempts   bool   `queue:"fresh_attempts"`

	// Interruptible lets a stop or a replacement end the context of a running job. See client.ErrInterrupted.
	Interruptible bool `queue:"interruptible"`

	// LimitedBy is a result of DefineLimiter, or the full name of a limiter that another program
	// creates. The job type shares the limits of that limiter, and its own limits still apply.
	LimitedBy Limiter `queue:"limited_by"`

	// client.QueueSettings explains the settings of the queue.
	MaxAttempts          int           `queue:"max_attempts"`    // default: 20
	MaxLength            int           `queue:"max_length"`      // default: a million
	MaxRetryDelay        time.Duration `queue:"max_retry_delay"` // default: an hour
	KeepFinished         time.Duration `queue:"keep_finished"`   // default: a day
	RetryDelay           time.Duration `queue:"retry_delay"`
	Retention            time.Duration `queue:"retention"`
	MaxFinished          int           `queue:"max_finished"`
	MaxLeased            int           `queue:"max_leased" for:"job default limiter"`
	MaxLeasedPerGroup    int           `queue:"max_leased_per_group" for:"job default limiter"`
	MaxPerSecond         int           `queue:"max_per_second" for:"job default limiter"`
	MaxPerPeriod         int           `queue:"max_per_period" for:"job default limiter"`
	MaxPerPeriodPerGroup int           `queue:"max_per_period_per_group" for:"job default limiter"`
	RatePeriod           time.Duration `queue:"rate_period" for:"job default limiter"`
	DeduplicationWindow  time.Duration `queue:"deduplication_window" for:"job default topic"`
	FIFO                 bool          `queue:"fifo" for:"job default topic"`
}

// readOptions checks o, fills in a job's defaults, and returns the queue's settings for the API.
func readOptions[In any](name, kind string, o *Options[In], defaults Defaults) map[string]any {
	settings := map[string]any{}
	for field, value := range reflect.ValueOf(o).Elem().Fields() {
		fallback := reflect.ValueOf(defaults).FieldByIndex(field.Index)
		takesDefault := kind == "job" || kind == "topic" && field.Name == "Labels"
		if takesDefault && value.IsZero() && !fallback.IsZero() {
			value.Set(fallback)
		} else if value.IsZero() {
			continue
		}
		kinds := cmp.Or(field.Tag.Get("for"), "job default")
		require(strings.Contains(kinds, kind), name, "%s is not a %s option", field.Name, kind)
		setting := value.Interface()
		switch v := setting.(type) {
		case int:
			require(v > 0 || v == Off, name, "%s is %d: use app.Off for no limit", field.Name, v)
			setting = max(v, 0)
		case Limiter:
			setting = string(v)
			if v == NoLimiter {
				setting = ""
			}
		case time.Duration:
			require(v > 0 && v%time.Second == 0 || v == Off, name,
				"%s is %s: use whole seconds, such as 90 * time.Second, or app.Off", field.Name, v)
			setting = int(max(v, 0).Seconds())
		}
		if key := field.Tag.Get("queue"); key != "" {
			settings[key] = setting
		}
	}
	return settings
}
