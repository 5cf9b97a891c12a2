package history

import (
	"fmt"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// Wait is what a stoppable wait, call or restart of a saga has returned in one run.
type Wait struct {
	Start   time.Time // just before the handler called it
	Turn    int       // the number of restarts before it
	Kind    client.StepKind
	Name    string // unique in a turn
	Outcome string // a value, TimedOut, or the reason of a stop; empty: the run has ended here
	Stopped bool
}

func (w Wait) place() string { return fmt.Sprintf("%q in turn %d", w.Name, w.Turn) }

// AddWait records a wait of a saga, before its handler returns.
func (h *History) AddWait(id string, w Wait) {
	h.changeSaga(id, func(s *saga) { s.waits = append(s.waits, w) })
}

// AddStop records a stop with all repeats of its request. Its Value is a unique reason.
func (h *History) AddStop(id string, stop Signal) {
	if stop.Outcome != Rejected {
		h.changeSaga(id, func(s *saga) { s.stops = append(s.stops, stop) })
	}
}

// checkStops checks that all runs agree on each wait, and that stops end at most one (I38). A saga
// does not restart after it has got a stop, so further stops must change nothing.
func (c *check) checkStops(s *saga) {
	outcomes := map[string]Wait{}
	var stopped []Wait
	for _, w := range s.waits {
		switch first, known := outcomes[w.place()]; {
		case w.Outcome == "":
		case !known:
			outcomes[w.place()] = w
			c.countWait(w)
			if w.Stopped {
				stopped = append(stopped, w)
			}
		case first.Outcome != w.Outcome:
			kind := WaitTwice
			if first.Stopped || w.Stopped {
				kind = StopMoved
			}
			c.add(kind, "%s got %s and %s from %s", s.id, first.Outcome, w.Outcome, w.place())
			return
		case w.Stopped:
			c.cases.ReplayedStops++
		}
	}
	switch {
	case len(stopped) == 0:
		c.checkStopLost(s)
	case len(stopped) > 1:
		c.add(StopTwice, "%s was stopped at %s and at %s", s.id, stopped[0].place(), stopped[1].place())
	case !slices.ContainsFunc(s.stops, func(o Signal) bool { return o.Value == stopped[0].Outcome }):
		c.add(Unsent, "%s got the stop %s, which was rejected or never sent", s.id, stopped[0].Outcome)
	}
}

// checkStopLost finds a whole sleep after a confirmed stop that no wait has got. Other waits prove
// nothing, because a signal or the success of all children wins over a stop.
func (c *check) checkStopLost(s *saga) {
	began := map[string]time.Time{}
	for _, w := range s.waits {
		if _, known := began[w.place()]; !known {
			began[w.place()] = w.Start
		}
		if w.Kind != client.KindSleep || w.Outcome == "" {
			continue
		}
		for _, stop := range s.stops {
			if stop.Outcome == OK && stop.End.Before(began[w.place()]) {
				c.add(StopLost, "%s has slept at %s after the stop of %s", s.id, w.place(), stop.Span)
				return
			}
		}
	}
}

func (c *check) countWait(w Wait) {
	switch {
	case w.Stopped && w.Kind == client.KindCall:
		c.cases.StoppedCalls++
	case w.Stopped && w.Kind == client.KindRestart:
		c.cases.StoppedRestarts++
	case w.Stopped:
		c.cases.StoppedWaits++
	case w.Kind == client.KindCall && w.Outcome == TimedOut:
		c.cases.CallTimeouts++
	case w.Kind == client.KindSignal && w.Outcome != TimedOut:
		c.cases.Choices++
	}
}
