package node

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/query"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// restoredContent is what the command prints.
type restoredContent struct {
	ClusterID string    `json:"cluster_id"`
	Version   string    `json:"version"` // of the program that wrote the backup
	Time      time.Time `json:"time"`
	Term      uint64    `json:"term"` // of the last entry
	Entry     uint64    `json:"entry"`
	Queues    uint64    `json:"queues"`
	Ready     uint64    `json:"ready"`
	Leased    uint64    `json:"leased"`
	Delayed   uint64    `json:"delayed"`
	Dead      uint64    `json:"dead"`
	Users     uint64    `json:"users"`
	APIKeys   uint64    `json:"api_keys"`

	Paused    bool     `json:"paused"`
	Dropped   uint64   `json:"dropped_entries"`
	Problems  []string `json:"problems,omitempty"`
	Leftovers []string `json:"leftovers,omitempty"`

	Overdue []query.Overdue `json:"overdue,omitempty"`
	Tasks   []string        `json:"tasks,omitempty"` // those that run in the source
}

func (r *restore) contentOf(f cluster.Restored) restoredContent {
	content := restoredContent{
		ClusterID: f.Backup.ClusterId, Version: f.Backup.Version, Time: time.UnixMilli(f.Backup.CreatedMs).UTC(), Term: f.Term, Entry: f.Index,
		Queues: f.Queues, Ready: f.Ready, Leased: f.Leased, Delayed: f.Delayed, Dead: f.Dead, Users: f.Users, APIKeys: f.APIKeys,
		Problems: f.Problems, Leftovers: f.Leftovers, Paused: r.paused && !r.check, Overdue: f.Overdue,
	}
	for _, t := range f.Tasks {
		text := fmt.Sprintf("%d was running in %s", t.Id, t.Create.Queue)
		if content.Paused {
			text += fmt.Sprintf(`, and is paused until "fastqueue task resume %d" or "fastqueue task cancel %[1]d"`, t.Id)
		}
		content.Tasks = append(content.Tasks, text)
	}
	if r.stopped != nil {
		content.Term, content.Entry, content.Dropped = r.stopped.Last.Term, r.stopped.Last.Index, r.stopped.Dropped
		if end := r.stopped.ShortEnd; end.CutOff {
			content.Problems = append([]string{end.Text}, content.Problems...)
		}
	}
	return content
}

func (f restoredContent) print(w io.Writer) {
	fmt.Fprintf(w, "last entry\tterm %d, entry %d\n", f.Term, f.Entry)
	if f.Dropped > 0 {
		fmt.Fprintf(w, "dropped entries\t%d (%d to %d)\n", f.Dropped, f.Entry+1, f.Entry+f.Dropped)
	}
	fmt.Fprintf(w, "time\t%s\n", f.Time.Format(time.RFC3339))
	fmt.Fprintf(w, "cluster\t%s\n", f.ClusterID)
	fmt.Fprintf(w, "version\t%s\n", f.Version)
	fmt.Fprintf(w, "queues\t%d\n", f.Queues)
	fmt.Fprintf(w, "messages\t%d (%d ready, %d leased, %d delayed, %d dead)\n", f.Ready+f.Leased+f.Delayed+f.Dead, f.Ready, f.Leased, f.Delayed, f.Dead)
	fmt.Fprintf(w, "users\t%d\n", f.Users)
	fmt.Fprintf(w, "API keys\t%d\n", f.APIKeys)
	printFindings(w, "task", f.Tasks)
	overdue, waits := describeOverdue(f.Overdue)
	printFindings(w, "overdue", overdue)
	printFindings(w, "waiting", waits)
	printFindings(w, "harmless", f.Leftovers)
	printFindings(w, "problem", f.Problems)
}

// printConsequences says what a cluster lacks that was restored from a standby, and how its pause ends.
func (r *restore) printConsequences(w io.Writer, last time.Time) {
	if r.stopped != nil && r.stopped.Standby {
		fmt.Fprintf(w, "The last entry of the standby is from %s, %s ago. Later sends are lost, and jobs that ended later run again.\n",
			last.Format(timeOfEntry), max(0, time.Since(last)).Round(time.Second))
	}
	if r.paused {
		fmt.Fprintln(w, `All queues, schedules and timers are paused until you run "fastqueue cluster resume".`)
	}
}

const timeOfEntry = "2006-01-02T15:04:05.000Z07:00"

// shownFindings limits each list in the table. JSON has all of them.
const shownFindings = 20

func printFindings(w io.Writer, name string, texts []string) {
	for i, text := range texts {
		if i == shownFindings {
			fmt.Fprintf(w, "%s\tand %d more, which --output json lists\n", name, len(texts)-i)
			return
		}
		fmt.Fprintf(w, "%s\t%s\n", name, text)
	}
}

// explain adds what to do to the error of a restore that has written nothing.
func (r *restore) explain(stderr io.Writer, err error) error {
	if entry, ok := errors.AsType[*fsm.EntryError](err); ok {
		printStack(stderr, entry)
		return cli.WithExitCode(fmt.Errorf("%w. This is a bug in FastQueue. Use a version that fixes it, or drop this entry and all later ones with "+
			"--before-entry %d: %s", entry, entry.First, cluster.EntryRunbook), cluster.ExitBug)
	}
	if cut, ok := errors.AsType[*cluster.CutError](err); ok {
		return cli.Usage(fmt.Errorf("--before-entry: %w", cut))
	}
	if errors.Is(err, store.ErrStream) && r.stopped == nil {
		return fmt.Errorf("this is no complete backup that this version can read (%w)", err)
	}
	return err
}

// verdict reports what is wrong with a source that could be read. Problems fail only a check, because the source may be all
// that is left of a cluster.
func (r *restore) verdict(stderr io.Writer, f cluster.Restored) error {
	if err := f.Rehearsal.Unfinished; err != nil {
		fmt.Fprintf(stderr, "warning: the test of the new cluster's timers is incomplete: %v\n", err)
	}
	r.warnOfOverdue(stderr, f.Overdue)
	var problems []string
	if s := r.stopped; s != nil && s.ShortEnd.CutOff {
		problems = append(problems, "the log is cut off, so confirmed writes can be missing. Copy the directory again, or prefer another node")
	} else if s != nil && s.ShortEnd.Text != "" {
		fmt.Fprintf(stderr, "warning: %s. A crash can cause this without harm. If the directory is a copy, compare it with the original, "+
			"because confirmed writes can be missing\n", s.ShortEnd.Text)
	}
	if r.stopped != nil && r.stopped.NeverCaughtUp {
		problems = append(problems, "this standby never caught up, so it has only an old part of the data. Prefer a backup with a later time")
	}
	if f.Rehearsal.Crash != nil {
		printStack(stderr, f.Rehearsal.Crash)
		return r.crashError(f.Rehearsal)
	}
	if len(f.Problems) > 0 {
		problems = append(problems, "the records contradict each other, so a cluster with this data can give wrong results or stop. "+
			"Report this as a bug, and prefer a backup or a node without problems")
	}
	if len(problems) > 0 && r.check {
		return errors.New(strings.Join(problems, ". Also, ") + ". You can still restore this one")
	}
	for _, problem := range problems {
		fmt.Fprintln(stderr, "warning:", problem)
	}
	return nil
}

// crashError says that the restored cluster would stop, and what is left to try.
func (r *restore) crashError(found cluster.Rehearsal) error {
	when, older := "as soon as it starts", "an older backup"
	if after := found.After.Round(time.Second); after > 0 {
		when = "in about " + after.String()
	}
	if s := r.stopped; s != nil && s.First <= s.Last.Index {
		older = fmt.Sprintf("an earlier --before-entry (%d to %d) or %s", s.First, s.Last.Index, older)
	}
	err := fmt.Errorf("a cluster with this data would stop %s, because a timer, schedule or task meets a bug in FastQueue: %s. "+
		"Use a version that fixes it, or try %s: %s", when, found.Crash.Cause, older, cluster.EntryRunbook)
	if r.check {
		return cli.WithExitCode(err, cluster.ExitBug)
	}
	return cli.Partly(fmt.Errorf("%s is restored, but %w", r.dataDir, err))
}

func printStack(w io.Writer, e *fsm.EntryError) {
	fmt.Fprintf(w, "Stack for a bug report (version %s):\n%s\n", cli.Version(), e.Stack)
}
