package main

import "fmt"

// goal is a target for one of FastQueue's log stores. Only the terminal shows goals, and no document.
type goal struct {
	text   string
	limit  float64
	atMost bool // the limit is a maximum
	value  func(r *results, ours string) (value float64, measured bool)
}

func goals() []goal {
	all := []goal{
		rateGoal("jobs, 512 at a time", jobs512, natsAlways, 2.5),
		rateGoal("single sends, 256 clients", sends256, natsAlways, 1.1),
		rateGoal("sends, 1,600 callers", sends1600, natsAlways, 1.4),
		{text: "sends by HTTP, 256 clients / base", limit: 1.25, value: rateOfBase(requests256)},
		{text: "send p50, 1 caller / base", limit: 1, atMost: true, value: timeOfBase(sendsOne)},
		{text: "job p50, 1 at a time / base", limit: 1, atMost: true, value: timeOfBase(jobsOne)},
		{text: "sends spread over the nodes / to the leader alone", limit: 0.9, value: spreadRatio},
		{text: "burst of 1,000 sends after a pause, p99 / p50", limit: 3, atMost: true, value: burstRatio},
		{text: "jobs with 10,000,000 ready messages, time / with none", limit: 1.25, atMost: true, value: waitingCost(true)},
		{text: "the same right after the messages were sent", limit: 1.25, atMost: true, value: waitingCost(false)},
		{text: "RssAnon with 10,000,000 ready messages, MB", limit: 512, atMost: true, value: waitingMemory},
		{text: "restart with 10,000,000 ready messages, s", limit: 5, atMost: true, value: waitingRestart},
	}
	for _, l := range layers() {
		all = append(all, layerGoal(l))
	}
	return all
}

// layerGoal limits the CPU time that a layer uses for a send.
func layerGoal(l layer) goal {
	return goal{text: "µs of CPU time for a send: " + l.name, limit: float64(l.goal.Microseconds()), atMost: true,
		value: func(r *results, ours string) (float64, bool) {
			b, measured := r.budgets[ours]
			return float64(b[l.name].Microseconds()), measured
		}}
}

// rateGoal compares the message rate of FastQueue with another system.
func rateGoal(what, shape, peer string, limit float64) goal {
	return goal{text: what + " / " + peer, limit: limit, value: func(r *results, ours string) (float64, bool) { return r.rateRatio(shape, ours, peer) }}
}

// rateRatio returns the message rate of one system divided by that of another.
func (r *results) rateRatio(shape, ours, peer string) (float64, bool) {
	a, ok := r.figure(shape, ours)
	b, measured := r.figure(shape, peer)
	return ratio(a.Rate, b.Rate, ok && measured)
}

// rateOfBase compares the message rate with that of another commit of FastQueue.
func rateOfBase(shape string) func(*results, string) (float64, bool) {
	return func(r *results, ours string) (float64, bool) { return r.rateRatio(shape, ours, ours+baseSuffix) }
}

// timeOfBase compares the median time of a call with that of another commit of FastQueue.
func timeOfBase(shape string) func(*results, string) (float64, bool) {
	return func(r *results, ours string) (float64, bool) {
		a, ok := r.figure(shape, ours)
		b, measured := r.figure(shape, ours+baseSuffix)
		return ratio(float64(a.P50), float64(b.P50), ok && measured)
	}
}

func spreadRatio(r *results, ours string) (float64, bool) {
	spread, ok := r.figure(sends256, ours)
	leader, measured := r.figure(leader256, ours)
	return ratio(spread.Rate, leader.Rate, ok && measured)
}

func burstRatio(r *results, ours string) (float64, bool) {
	f, ok := r.figure(burst1000, ours)
	return ratio(float64(f.P99), float64(f.P50), ok)
}

func waitingCost(rested bool) func(*results, string) (float64, bool) {
	return func(r *results, ours string) (float64, bool) {
		empty, ok := r.behind(ours, 0, false)
		full, measured := r.behind(ours, tenMillion, rested)
		return ratio(empty.Rate, full.Rate, ok && measured)
	}
}

func waitingMemory(r *results, ours string) (float64, bool) {
	w, ok := r.behind(ours, tenMillion, true)
	return float64(max(w.filling, w.Anonymous)) / 1e6, ok
}

func waitingRestart(r *results, ours string) (float64, bool) {
	w, ok := r.behind(ours, tenMillion, true)
	return w.restart.Seconds(), ok && w.restart > 0
}

// tenMillion is the number of ready messages in some goals.
const tenMillion = 10_000_000

// behind returns the results with this number of ready messages. rested selects those after a
// pause.
func (r *results) behind(system string, waiting int, rested bool) (waitingFigure, bool) {
	for _, w := range r.waiting[system] {
		if w.waiting == waiting && rested == (w.rested > 0) {
			return w, true
		}
	}
	return waitingFigure{}, false
}

func ratio(a, b float64, measured bool) (float64, bool) {
	if !measured || b == 0 {
		return 0, false
	}
	return a / b, true
}

// judge describes whether the value reaches the goal.
func (g goal) judge(value float64) string {
	switch {
	case g.atMost && value <= g.limit, !g.atMost && value >= g.limit:
		return fmt.Sprintf("%.2f, met", value)
	case g.atMost:
		return fmt.Sprintf("%.2f, **missed** by %.0f %%", value, (value/g.limit-1)*100)
	default:
		return fmt.Sprintf("%.2f, **missed**: %.0f %% of the goal", value, value/g.limit*100)
	}
}

// want describes the goal.
func (g goal) want() string {
	if g.atMost {
		return fmt.Sprintf("at most %g", g.limit)
	}
	return fmt.Sprintf("at least %g", g.limit)
}
