package console

import (
	"cmp"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/history"
)

// processes are the worker processes that are connected to any node, with the queues that the user may look at.
type processes struct {
	cluster.ProcessList
	Slots, Running int64
	Idle           int // processes without a running job
}

func (p *page) processes() *processes {
	if p.allProcesses != nil {
		return p.allProcesses
	}
	all := &processes{ProcessList: p.Node.Processes(p.ctx, p.User.GetCan(), "", cluster.MaxWorkers)}
	for _, one := range all.Processes {
		if all.Slots, all.Running = all.Slots+one.Slots, all.Running+one.Running; one.Running == 0 {
			all.Idle++
		}
	}
	p.allProcesses = all
	return all
}

// note counts the workers for the life line. Consumers without a stream have no identity, so only their long polls are known.
func (all *processes) note(longPolls uint32) string {
	if len(all.Processes) == 0 && longPolls > 0 {
		return plural(longPolls, "long poll waits", "long polls wait")
	}
	text := count(len(all.Processes), "worker")
	if all.More || len(all.Missing) > 0 {
		text = "at least " + text
	}
	if all.Idle > 0 {
		text += ", " + number(all.Idle) + " idle"
	}
	return text
}

// workerName is the name of a worker in its parts.
type workerName struct{ Process, Release string }

func splitWorker(name string) (w workerName) {
	w.Process, w.Release = history.SplitWorker(name)
	return w
}

// String returns the name for a sentence.
func (w workerName) String() string {
	if w.Release == "" {
		return w.Process
	}
	return w.Process + " (release " + w.Release + ")"
}

// processList is the page with the workers of all queues.
func processList(p *page) (any, error) {
	all := p.processes()
	rows := slices.DeleteFunc(slices.Clone(all.Processes), func(one *cluster.Process) bool {
		words := append([]string{one.Name}, one.Nodes...)
		for _, q := range one.Queues {
			words = append(words, q.Name)
		}
		return !p.matches(strings.Join(words, " "))
	})
	slices.SortStableFunc(rows, func(a, b *cluster.Process) int { return cmp.Compare(a.Name, b.Name) })
	return map[string]any{"All": all, "Table": paged(p, "from", rows)}, nil
}
