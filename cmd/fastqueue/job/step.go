package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// maxShownValue is the number of characters that a history shows of a value. --output json has all of them.
const maxShownValue = 200

// waitText says what a job waits for.
func waitText(m *client.Peeked) string {
	w := m.Waiting
	text := "waits for signal " + strings.Join(w.Names(), " or ")
	switch w.Kind {
	case client.KindCall:
		text = fmt.Sprintf("waits for %d of %d children of %s", w.Open, w.Children, w.Name)
	case client.KindSleep:
		text = "waits for " + w.Name
	}
	if m.Until != nil {
		text += " until " + cli.ShownTime(m.Until)
	}
	return text
}

// stopText says who has stopped a job and why. It is empty without a stop.
func stopText(s *client.StopRequest, finished bool) string {
	if s == nil {
		return ""
	}
	text := "requested" + by(s.By)
	if !s.Recorded && !finished {
		text += ", not yet taken by a wait or call"
	}
	if s.Reason != "" {
		text += ": " + cell(s.Reason, client.MaxStopReasonBytes)
	}
	return text
}

// rollbackText says what has become of the compensations of a job. It is empty for other jobs.
func rollbackText(m *client.Peeked) string {
	switch r := m.Rollback; {
	case r == nil:
		return ""
	case m.RolledBack() && m.Stop != nil:
		return "rolled back" + by(m.Stop.By) + ": " + cell(cmp.Or(m.Stop.Reason, "stopped"), client.MaxStopReasonBytes)
	case r.State == "committed":
		return "committed at " + r.Commit
	case r.State == "committing":
		return fmt.Sprintf("%d held during commit %s", r.Compensations, r.Commit)
	}
	return fmt.Sprintf("%d held for rollback", m.Rollback.Compensations)
}

// noteCompensations names the sent compensations of a job that are not done, in whichever queue they are now.
func noteCompensations(c *cobra.Command, api *client.Client, m *client.Peeked) {
	for _, e := range m.Steps {
		if e.Kind != client.KindCompensation || e.MessageID == "" {
			continue
		}
		for sent, err := range api.Find(c.Context(), client.ByID(e.MessageID)) {
			if err != nil {
				c.PrintErrf("The outcome of the compensation of %s is unknown: %v\n", e.Name, err)
			} else if sent.State != client.Done {
				c.PrintErrf("The compensation of %s is %s in %s.\n", e.Name, sent.State, sent.Queue)
			}
		}
	}
}

// repairText continues rollbackText for a dead job that can still go either way.
func repairText(m *client.Peeked) string {
	isHeld := m.Rollback != nil && m.Rollback.State == "held" && m.Rollback.Compensations > 0
	switch {
	case !isHeld || m.State != client.Dead || m.Stop != nil:
		return ""
	case m.Parent != nil:
		return "; a retry of its parent continues the job, and a stop rolls it back"
	}
	return "; a retry continues the job, and a stop rolls it back"
}

// compensatesText returns the lines that say what a compensation undoes. It is empty for other jobs.
func compensatesText(undone *client.Compensated) string {
	if undone == nil {
		return ""
	}
	text := fmt.Sprintf("undoes %s of job %s in queue %s\n", cli.OneLine(undone.Step), shortID(undone.JobID), undone.Queue)
	if undone.Reason != "" {
		text += Labelled("reason of the rollback", cell(undone.Reason, client.MaxStopReasonBytes))
	}
	if undone.Reason == "" && undone.Value == nil && len(undone.Values) == 0 {
		return text + Labelled("saved value", "unknown: the rollback has not recorded it")
	}
	if len(undone.Values) == 0 {
		return text + Labelled("saved value", savedText(undone.Value))
	}
	for i, value := range undone.Values {
		text += Labelled(fmt.Sprint("saved value of child ", i), savedText(value))
	}
	return text
}

func savedText(value *string) string {
	if value == nil {
		return "none, but there may have been an effect"
	}
	return cell(*value, maxShownValue)
}

// event is a line in the history of a job.
type event struct {
	at   time.Time
	text string
}

// historyOf returns the entries and the failed attempts of a job, oldest first.
func historyOf(m *client.Peeked) []event {
	var all []event
	for i := range m.Steps {
		all = append(all, event{m.Steps[i].Time, entryText(&m.Steps[i])})
	}
	for _, f := range m.Failures {
		all = append(all, event{f.Failed, fmt.Sprintf("failed after %s%s: %s", f.Failed.Sub(f.Received), by(f.Worker), f.Error)})
	}
	slices.SortStableFunc(all, func(a, b event) int { return a.at.Compare(b.at) })
	return all
}

func entryText(e *client.StepEntry) string {
	text := string(e.Kind) + " " + e.Name
	switch {
	case e.Kind == client.KindCall:
		text += fmt.Sprintf(" of %s in %s", childrenText(e.Children), e.Queue)
	case e.Kind == client.KindCompensation && e.MessageID != "":
		text += fmt.Sprintf(", sent as job %s to %s", shortID(e.MessageID), e.Queue)
	case e.Kind == client.KindCompensation:
		text += " for " + e.Queue
	case e.Ends == client.KindRestart:
		text = "stop at a restart"
	case e.Kind == client.KindStop:
		text = fmt.Sprintf("stop at %s %s", e.Ends, e.Name)
	case e.Kind == client.KindSignal && e.Sent > 0:
		text += " from a send"
	case e.Sent == 1:
		text += ", sent 1 job"
	case e.Sent > 1:
		text += fmt.Sprintf(", sent %d jobs", e.Sent)
	case e.Index != nil:
		text += fmt.Sprintf("[%d], job %s", *e.Index, shortID(e.MessageID))
	case e.Began != nil:
		text += fmt.Sprintf(" after %s", e.Time.Sub(*e.Began))
	}
	text += by(e.By)
	if e.SavedIn != "" {
		text += ", saved in queue " + e.SavedIn
	}
	if e.Voided != nil && (e.SavedIn != "" || e.Kind == client.KindCommit) { // by a dead-letter queue, or a GiveUp
		text += ", void"
	} else if e.Voided != nil {
		text += ", void after a retry"
	}
	switch {
	case e.Technical:
		return text + ", failed: " + cell(e.Error, maxShownValue) + " (technical)"
	case e.Error != "":
		return text + ", failed: " + cell(e.Error, maxShownValue)
	case e.Value != "":
		return text + ": " + cell(e.Value, maxShownValue)
	}
	return text
}

func childrenText(ids []string) string {
	if len(ids) == 1 {
		return "job " + shortID(ids[0])
	}
	return fmt.Sprintf("%d jobs", len(ids))
}
