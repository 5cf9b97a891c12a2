package replica

import (
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

const (
	// failedHeartbeat is what Raft logs several times a second while a member is down. Its first value is the member.
	failedHeartbeat = "failed to heartbeat to"
	// endedPipeline is what Raft logs when it returns to single calls, which report their own failures.
	endedPipeline = "failed to pipeline appendEntries"
	// reminderInterval is the time between two such warnings. A standby can be away for days.
	reminderInterval = time.Minute
)

// quietLogger lowers the level of Raft's log messages by one. Raft logs an error when a member is
// unreachable for a moment, but operators need not act on that.
type quietLogger struct {
	hclog.Logger
	warned *sync.Map // time of the last failedHeartbeat, by member
}

func newQuietLogger(log hclog.Logger) quietLogger { return quietLogger{log, &sync.Map{}} }

// Error implements hclog.Logger.
func (q quietLogger) Error(msg string, args ...any) {
	if msg == endedPipeline {
		q.Logger.Debug(msg, args...)
		return
	}
	if msg == failedHeartbeat && len(args) > 1 {
		if last, ok := q.warned.Load(args[1]); ok && time.Since(last.(time.Time)) < reminderInterval {
			q.Logger.Debug(msg, args...)
			return
		}
		q.warned.Store(args[1], time.Now())
	}
	q.Logger.Warn(msg, args...)
}

// Warn implements hclog.Logger.
func (q quietLogger) Warn(msg string, args ...any) { q.Logger.Info(msg, args...) }

// Info implements hclog.Logger.
func (q quietLogger) Info(msg string, args ...any) { q.Logger.Debug(msg, args...) }

// Named implements hclog.Logger.
func (q quietLogger) Named(name string) hclog.Logger {
	return quietLogger{q.Logger.Named(name), q.warned}
}

// With implements hclog.Logger.
func (q quietLogger) With(args ...any) hclog.Logger {
	return quietLogger{q.Logger.With(args...), q.warned}
}
