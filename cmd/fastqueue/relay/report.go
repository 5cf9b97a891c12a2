package relay

import (
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

const (
	logInterval   = time.Minute     // of the status, and of a warning that repeats
	countInterval = 5 * time.Second // of the rejected rows
)

// report writes the log and keeps the metrics. The handler of the metrics reads only the atomic fields.
type report struct {
	log hclog.Logger

	sent, rejectedRows atomic.Int64
	oldest             atomic.Pointer[time.Time] // a time and not an age, so that it grows while the database is down
	workedAt           atomic.Pointer[time.Time] // when the relay last used the table; nil after a failure
	isRestricted       atomic.Bool               // by row-level security

	address             string // of the database, while it works
	countedAt, loggedAt time.Time
	loggedSent          int64
	windows             map[string]time.Duration // that were logged, by queue
	warned              map[warning]bool         // since warnedAt
	warnedAt            time.Time
}

type warning struct{ text, queue string }

func newReport(log hclog.Logger) *report {
	return &report{log: log, windows: map[string]time.Duration{}, warned: map[warning]bool{}}
}

// warn logs a warning once in logInterval for each queue.
func (r *report) warn(text, queue string, args ...any) {
	if time.Since(r.warnedAt) > logInterval {
		clear(r.warned)
		r.warnedAt = time.Now()
	}
	if w := (warning{text, queue}); !r.warned[w] {
		r.warned[w] = true
		r.log.Warn(text, args...)
	}
}

const databaseWarning = "cannot use the database, and will try again"

// connected logs a connection, unless it only renews one to the same address.
func (r *report) connected(address, table string) {
	if address == r.address {
		return
	}
	r.address = address
	delete(r.warned, warning{text: databaseWarning})
	r.log.Info("connected to the database", "address", address, "table", strings.ReplaceAll(table, `"`, ""))
}

func (r *report) databaseFailed(err error) {
	r.address = ""
	r.workedAt.Store(nil)
	r.warn(databaseWarning, "", "error", strings.Join(strings.Fields(err.Error()), " "))
}

func (r *report) restricted(by *restriction) {
	if r.isRestricted.Store(by != nil); by != nil {
		r.warn("row-level security can hide rows, which are then never sent: "+by.advice(), "")
	}
}

func (r *report) queueFailed(queue string, err error) {
	r.warn("cannot send rows, and will try again", queue, "queue", queue, "error", err)
}

// window logs the deduplication window of a queue when it is new or has changed.
func (r *report) window(queue string, window time.Duration) {
	if window > 0 && r.windows[queue] != window {
		r.windows[queue] = window
		r.log.Info("each row becomes one job if an interrupted relay is back within the deduplication window", "queue", queue, "deduplication_window", window.String())
	}
}

// settled records a committed batch, and returns the number of its rows that have a result.
func (r *report) settled(queue string, rows []*row) (finished int) {
	for _, row := range rows {
		switch {
		case row.confirmed:
			r.sent.Add(1)
			finished++
		case row.rejection != "":
			r.rejectedRows.Add(1)
			r.warn("rejected a row; see the column error for others", queue, "queue", queue, "id", row.id, "error", row.rejection)
			finished++
		}
	}
	return finished
}

func (r *report) waiting(heads []head) {
	var oldest *time.Time
	for _, h := range heads {
		if created := time.Now().Add(-h.age); oldest == nil || created.Before(*oldest) {
			oldest = &created
		}
	}
	r.oldest.Store(oldest)
}

func (r *report) oldestAge() time.Duration {
	if oldest := r.oldest.Load(); oldest != nil {
		return time.Since(*oldest)
	}
	return 0
}

func (r *report) isCountDue() bool { return time.Since(r.countedAt) > countInterval }

func (r *report) counted(rejected int64) {
	r.rejectedRows.Store(rejected)
	r.countedAt = time.Now()
}

// isUp depends on the time, so that it also shows a relay that hangs without an error.
func (r *report) isUp() bool {
	worked := r.workedAt.Load()
	return worked != nil && time.Since(*worked) < stallTime
}

// working records that the relay has used the table, and logs the status if that is due. It logs
// nothing while the table is empty and unused.
func (r *report) working() {
	r.workedAt.Store(new(time.Now()))
	if time.Since(r.loggedAt) > logInterval && (r.oldest.Load() != nil || r.rejectedRows.Load() > 0 || r.sent.Load() > r.loggedSent) {
		r.logStatus()
	}
}

func (r *report) logStatus() {
	r.loggedAt, r.loggedSent = time.Now(), r.sent.Load()
	r.log.Info("status", "sent_rows", r.loggedSent, "rejected_rows", r.rejectedRows.Load(), "oldest_row_age", r.oldestAge().Round(time.Millisecond).String())
}

// Metrics returns a handler with the metrics for Prometheus.
func (r *Relay) Metrics() http.Handler {
	const prefix = "fastqueue_relay_"
	registry := prometheus.NewRegistry()
	gauge := func(name, help string, value func() float64) {
		registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: prefix + name, Help: help}, value))
	}
	gauge("oldest_row_age_seconds", "Age of the oldest row that is not rejected, or 0.", func() float64 { return r.report.oldestAge().Seconds() })
	gauge("rejected_rows", "Rows in the table that have an error.", func() float64 { return float64(r.report.rejectedRows.Load()) })
	flag := func(name, help string, value func() bool) {
		gauge(name, help, func() float64 {
			if value() {
				return 1
			}
			return 0
		})
	}
	flag("database_up", "1 if the relay can use the table, otherwise 0.", r.report.isUp)
	flag("row_security_restricted", "1 if row-level security can hide rows from the relay, otherwise 0.", r.report.isRestricted.Load)
	registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: prefix + "sent_rows_total", Help: "Rows that this relay has sent and deleted."},
		func() float64 { return float64(r.report.sent.Load()) }))
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
}
