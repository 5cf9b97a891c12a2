package fsm

import (
	"slices"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// limiterWitness checks the guarantees of a limiter, and knows nothing of tickets and turns:
//
//   - No job is delivered while the members together are at a limit or paused.
//   - A member that publishes 0 delivers nothing.
//   - Long polls, which ask only while their member publishes more than 0, leave no job behind that the limits allow.
type limiterWitness struct {
	*witness
	open       []*limitedJob
	deliveries map[string][]int64 // times, by group; wholeLimiter has all
	pausedMS   map[string]int64   // the end of the latest pause, likewise
}

type limitedJob struct {
	queue, group string
	number       uint64
	receipt      *fsmpb.Receipt
	leasedMS     int64 // the end of its latest lease
}

var limiterMembers = []string{"a", "b", "fifo"}

func limiterRound(t *rapid.T) {
	w := &limiterWitness{witness: newWitness(t, nil), deliveries: map[string][]int64{}, pausedMS: map[string]int64{}}
	create := createQueue("l")
	create.GetCreateQueue().Settings = &fsmpb.QueueSettings{Limiter: 1}
	w.apply(create)
	w.settings = w.apply(tightLimits(t, "l")).GetQueue().Settings
	for i, name := range limiterMembers {
		w.create(name, &fsmpb.QueueSettings{LimitedBy: "l", Fifo: uint32(i / 2)})
	}
	steps := []func(string){
		w.send, w.receive, w.receive, w.receive, w.endRun, w.endRun, w.endRun, w.pollAll, w.send, w.disturb,
	}
	for range 120 {
		w.pass(one(t, "pause", []int64{0, 10, 300, 1_000}))
		steps[anyNumber.Draw(t, "step")%uint64(len(steps))](one(t, "member", limiterMembers))
	}
	for len(w.open) > 0 {
		w.pass(21_000) // longer than each pause, lease and period
		w.pollAll("")
		for range w.running("", wholeLimiter) {
			w.finish(w.running("", wholeLimiter)[0])
		}
	}
}

func (w *limiterWitness) send(queue string) {
	group := one(w.t, "group", []string{"g1", "g2", "g3", ""})
	if queue == "fifo" && group == "" {
		group = "g1"
	}
	for range draw(w.t, "messages", 1, 3) {
		number := w.apply(sendAll(queue, &fsmpb.NewMessage{Group: group})).GetSend().First
		w.open = append(w.open, &limitedJob{queue: queue, group: group, number: number})
	}
}

// running returns the leased jobs of a group in a member, or in all members if its name is empty.
func (w *limiterWitness) running(queue, group string) []*limitedJob {
	return slices.DeleteFunc(slices.Clone(w.open), func(j *limitedJob) bool {
		return j.leasedMS <= w.now || queue != "" && j.queue != queue || group != wholeLimiter && j.group != group
	})
}

// forbids reports whether a limit forbids one more job of a group. With slack, a delivery counts 2 % longer, as a rate may.
func (w *limiterWitness) forbids(group string, slack bool) bool {
	isAt := func(limit uint32, group string, periodMS int64) bool {
		if slack {
			periodMS += periodMS / 50
		}
		return limit > 0 && modelDeliveries(w.deliveries[group]).used(w.now, periodMS) >= int(limit)
	}
	isLeased := func(limit uint64, group string) bool { return limit > 0 && len(w.running("", group)) >= int(limit) }
	o, periodMS := w.settings, int64(w.settings.RatePeriodS)*1000
	return w.now < max(w.pausedMS[wholeLimiter], w.pausedMS[group]) || isLeased(o.MaxLeased, wholeLimiter) ||
		slack && isAt((o.MaxPerSecond+7)/8, wholeLimiter, 120) || isAt(o.MaxPerSecond, wholeLimiter, 1000) || isAt(o.MaxPerPeriod, wholeLimiter, periodMS) ||
		group != "" && (isLeased(o.MaxLeasedPerGroup, group) || isAt(o.MaxPerPeriodPerGroup, group, periodMS))
}

func (w *limiterWitness) receive(queue string) {
	published, _ := w.f.ReadyMessages(queue)
	for _, r := range receiptsOf(w.apply(receive(queue, one(w.t, "max", []int{1, 3}))).GetReceive()) {
		j := w.open[slices.IndexFunc(w.open, func(j *limitedJob) bool { return j.number == r.Number })]
		if published == 0 || w.forbids(j.group, false) {
			w.t.Fatalf("%s has published %d, and delivers %+v at %d despite {%v}", queue, published, j, w.now, w.settings)
		}
		j.receipt, j.leasedMS = r, w.now+3_000
		for _, group := range slices.Compact([]string{wholeLimiter, j.group}) {
			w.deliveries[group] = append(w.deliveries[group], w.now)
		}
	}
}

// pollAll plays a long poll at each member.
func (w *limiterWitness) pollAll(string) {
	isPublished := func(queue string) bool {
		n, _ := w.f.ReadyMessages(queue)
		return n > 0
	}
	for asked := 0; slices.ContainsFunc(limiterMembers, isPublished); asked++ {
		if asked > 4*(len(w.open)+len(limiterMembers)) {
			w.t.Fatalf("long polls have asked %d times for %d jobs, and still get no rest", asked, len(w.open))
		}
		w.receive(one(w.t, "member", slices.DeleteFunc(slices.Clone(limiterMembers), func(q string) bool { return !isPublished(q) })))
	}
	for _, j := range w.open {
		waitsInFIFO := j.queue == "fifo" && len(w.running(j.queue, j.group)) > 0
		if j.leasedMS <= w.now && !waitsInFIFO && !w.forbids(j.group, true) {
			w.t.Fatalf("at %d, {%v} allows %+v, but no long poll wakes", w.now, w.settings, j)
		}
	}
}

func (w *limiterWitness) endRun(string) {
	running := w.running("", wholeLimiter)
	if len(running) == 0 {
		return
	}
	j := one(w.t, "job", running)
	if !rarely(w.t, "429", 5) {
		w.finish(j)
		return
	}
	pause, paused := &fsmpb.PauseRequest{Seconds: 2}, wholeLimiter
	if j.group != "" && rapid.Bool().Draw(w.t, "of the group") {
		pause.Group, paused = true, j.group
	}
	w.mustReturn("a return with a pause", j.queue, &fsmpb.MessageReturn{Receipt: j.receipt, Pause: pause})
	j.leasedMS, w.pausedMS[paused] = 0, w.now+2_000
}

func (w *limiterWitness) finish(j *limitedJob) {
	w.apply(commandOf(nil, j.queue, &fsmpb.Operation{Delete: j.receipt}))
	w.open = slices.DeleteFunc(w.open, func(other *limitedJob) bool { return other == j })
}

// disturb restarts the state machine, or changes a member.
func (w *limiterWitness) disturb(queue string) {
	switch one(w.t, "event", []string{"restart", "purge", "leave and join"}) {
	case "restart":
		w.restart()
	case "purge":
		w.apply(purgeQueue(queue))
		w.open = slices.DeleteFunc(w.open, func(j *limitedJob) bool { return j.queue == queue })
	default:
		w.apply(joinLimiter(queue, ""))
		w.apply(joinLimiter(queue, "l"))
	}
}
