package console

import (
	"cmp"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/query"
)

// The list of schedules shows runsInRow runs of each, and the page of one schedule runsOnPage.
const (
	runsInRow  = 5
	runsOnPage = 20
)

// run is a job of a schedule.
type run struct{ *message }

// IsByHand reports whether a user or an API key has started the run.
func (r run) IsByHand() bool { return r.Message.Sender != 0 }

// Ms returns when the run was sent, or when it died if its dead letter is gone.
func (r run) Ms() int64 { return cmp.Or(r.Message.SentMs, r.SinceMs) }

// HasEnded reports whether the run is finished or dead.
func (r run) HasEnded() bool { return r.IsFinished() || r.State == fsmpb.MessageState_DEAD }

// Took returns the time from the send to the end, or an empty text.
func (r run) Took() string {
	if !r.HasEnded() || r.Message.SentMs == 0 {
		return ""
	}
	return span(time.Duration(r.SinceMs-r.Message.SentMs) * time.Millisecond)
}

// addRuns finds the latest runs of schedules in the state of this node.
func (p *page) addRuns(rows []schedule, limit int) {
	var names []string
	for _, s := range rows {
		names = append(names, s.Name)
	}
	var found map[string]query.ScheduleRuns
	if node, ok := p.Node.(interface{ FSM() *fsm.FSM }); ok {
		if state := node.FSM(); state != nil {
			found = state.ScheduleRuns(p.User, names, limit)
		}
	}
	for i := range rows {
		s := &rows[i]
		s.Target, _ = p.queueNamed(s.Queue) // without the queue, Unknown says so
		runs, isRead := found[s.Name]
		switch lacks := p.Lacks("receive", s.Queue); {
		case lacks != "":
			s.Unknown = remark{"Hidden", "Its runs are hidden. " + lacks}
		case s.Target == nil || !isRead:
			s.Unknown = remark{"Unknown", "This node cannot read the queue " + s.Queue + "."}
		case s.Target.Settings.GetTopic() != 0:
			s.Unknown = remark{"Topic", "It sends to a topic, so each subscriber has its own runs."}
		default:
			s.IsPartial = runs.Partial
			for _, job := range runs.Jobs {
				s.Runs = append(s.Runs, run{&message{PeekedMessage: job, Queue: s.Target}})
			}
		}
	}
}

// remark is a few words for a table, and the sentences that explain them.
type remark struct{ Short, Long string }

// IsSkipped reports whether the last planned time has sent nothing, because the key was taken.
func (s schedule) IsSkipped() bool { return s.DuplicateOf != 0 && !s.Signals() }

// KeepSeconds returns how long a finished run stays.
func (s schedule) KeepSeconds() uint32 {
	if s.Message != nil && s.Message.KeepS != nil {
		return *s.Message.KeepS
	}
	return s.Target.Settings.GetKeepFinishedS()
}

// Keep is KeepSeconds in words.
func (s schedule) Keep() string { return span(time.Duration(s.KeepSeconds()) * time.Second) }

// Gap says why Runs does not begin with the latest run. Otherwise it is empty. Without it, a run
// that died last week would look like the latest outcome in a queue that keeps no finished jobs.
func (s schedule) Gap() remark {
	switch {
	case s.Unknown.Short != "":
		return s.Unknown
	case slices.ContainsFunc(s.Runs, s.isCurrent):
		return remark{}
	case s.Error != "":
		return remark{"Not sent", "The last planned run was not sent."}
	case s.IsSkipped():
		return remark{"Skipped", "The last planned run was skipped."}
	case s.IsPartial:
		return remark{"Not found", "The latest run was not found."}
	case len(s.Runs) > 0:
		return remark{"Not kept", "The latest run is not kept."}
	}
	return remark{"None kept", "No runs are kept."}
}

// isCurrent reports whether a run has got the message of the last planned time, or is newer.
func (s schedule) isCurrent(r run) bool {
	joinsOpenJob := s.Signals() || s.Message.GetIfExists() == fsmpb.IfExists_UPDATE
	wasOpen := !r.HasEnded() || r.SinceMs >= s.LastMs
	return r.Ms() >= s.LastMs || joinsOpenJob && wasOpen && s.Error == ""
}

func oneSchedule(p *page) (any, error) {
	query := &fsmpb.ListSchedules{Name: p.Query.Get("name"), Limit: 1}
	if query.Name == "" {
		return nil, &errcode.Error{Code: errcode.ScheduleNotFound}
	}
	found, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_ListSchedules{ListSchedules: query}})
	if err != nil {
		return nil, err
	}
	rows := []schedule{{Schedule: found.GetSchedules().GetSchedules()[0]}}
	p.addRuns(rows, runsOnPage)
	p.Title = query.Name
	return rows[0], nil
}
