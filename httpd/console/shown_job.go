package console

import (
	"cmp"
	"fmt"
	"html/template"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// An action applies only to the job as its page has shown it. So buttons and checkboxes name a job
// with its version, and the cluster refuses the action if the job has another one by then. Dialogs
// also compare the job themselves, to tell the user early.

// Listed returns the values with which a form says when its list was read. An action on all jobs of
// the list leaves out those that have arrived or changed since.
//
// "opened" is the time of the state that the page has read, because the state of a follower can be
// older than its clock. Only a leader of the previous release does not report that time.
// "asked" is the time from which a condition such as after:2h counts.
func (p *page) Listed() []pair {
	return []pair{{"opened", fmt.Sprint(cmp.Or(p.listedMS, p.Now.UnixMilli()))}, {"asked", fmt.Sprint(p.Now.Unix())}}
}

// deadMark ends the Ref of a dead job.
const deadMark = ":dead"

// Ref returns the ID of the job, followed by a colon and its version if it has one.
func (m *message) Ref() string {
	if m.Version != "" && m.State == fsmpb.MessageState_DEAD {
		return m.ID() + ":" + m.Version + deadMark
	}
	return strings.TrimSuffix(m.ID()+":"+m.Version, ":")
}

// splitRef returns the parts of a Ref.
func splitRef(ref string) (id, version string, wasDead bool) {
	ref, wasDead = strings.CutSuffix(ref, deadMark)
	id, version, _ = strings.Cut(ref, ":")
	return id, version, wasDead
}

// refOfStop returns the Ref for a stop without force. That carries no version, because a job that polls
// gets a new one with each wait. A dead job keeps its version, so a stop spares one that was repaired since.
func refOfStop(ref string) string {
	if id, _, wasDead := splitRef(ref); !wasDead {
		return id
	}
	return ref
}

// Do returns the attributes of a button that acts on this job. Names and values can follow.
func (m *message) Do(kind string, pairs ...string) template.HTMLAttr {
	pairs = append(pairs, "id", m.Ref(), "since", fmt.Sprint(m.SinceMs), "only", "yes")
	return m.Queue.page.Do(kind, m.Queue.Name, pairs...)
}

// shownJob reads a job of the action. It also returns an error if the job has moved on.
func (a *action) shownJob(q *queue, ref string) (*message, error) {
	id, version, wasDead := splitRef(ref)
	m, err := q.message(id)
	if err != nil {
		return nil, err
	}
	if m == nil || m.MovedTo() != "" || m.IsFinished() != (a.Kind == "rerun" || a.erases()) {
		return m, invalid(movedOn(m))
	}
	allowsNewSteps := a.Kind == "signal" || a.Kind == "stop-job"
	hasChanged := a.in.Has("since") && a.in.Get("since") != fmt.Sprint(m.SinceMs) ||
		version != "" && version != m.Version && !allowsNewSteps
	switch {
	case hasChanged && (wasDead || !a.isPlainStop()):
		return m, invalid(movedOn(m))
	case a.discards() && m.StillUndoes():
		return m, invalid("A compensation, such as a refund, must still undo a step. To cancel it anyway, open its page.")
	case a.Kind == "retry" && !m.Failed:
		return m, invalid("Only a job that has failed can be retried. This one " + m.doing() + ".")
	}
	return m, nil
}

// isPlainStop reports whether the action is a stop without force. Only the start of a commit
// changes what it does to a job that is not dead, and the cluster checks that.
func (a *action) isPlainStop() bool {
	return a.Kind == "stop" || a.Kind == "stop-job" && !a.in.Has("force")
}

// erases reports whether the action deletes finished jobs that the user has picked.
func (a *action) erases() bool { return a.Kind == "delete" && a.in.Has("ended") }

// discards reports whether the action deletes or stops a selection.
func (a *action) discards() bool { return a.Kind == "delete" || a.Kind == "stop" }

// openJob is shownJob for an action on one job. Dialogs call it again when the user confirms them.
func (a *action) openJob() (*message, error) {
	q, err := a.page.queueNamed(a.in.Get("queue"))
	if err != nil {
		return nil, err
	}
	return a.shownJob(q, a.in.Get("id"))
}

// jobID returns the ID of the job of an action on one job.
func (a *action) jobID() string {
	id, _, _ := strings.Cut(a.in.Get("id"), ":")
	return id
}

// onJob returns the request that changes a job, provided that the job still has the version in ref.
// command lacks the ID, which follows its name and the queue.
func onJob(ref string, body object, command ...string) call {
	id, version, _ := splitRef(ref)
	body["MessageId"], command = id, append([]string{command[0], command[1], id}, command[2:]...)
	if version != "" {
		body["IfVersion"], command = version, append(command, "--if-version", version)
	}
	return messageCall(command[1], body, command...)
}

func movedOn(m *message) string {
	return "The job has moved on, so this changes nothing. Now it " + m.doing() + "."
}

// doing completes a sentence that begins with "The job". m is nil if the queue does not have it.
func (m *message) doing() string {
	switch {
	case m == nil:
		return "has finished or left the queue"
	case m.MovedTo() != "":
		return "is in " + m.MovedTo()
	case m.isCommitting() && m.State == fsmpb.MessageState_LEASED:
		return "runs its commit " + m.commitName()
	case m.Waiting != nil:
		return "waits for " + m.Awaited()
	case m.Remark() != "":
		return "is " + m.StateName() + " (" + m.Remark() + ")"
	}
	return "is " + m.StateName()
}
