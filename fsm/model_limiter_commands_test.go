package fsm

import (
	"slices"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// sharedLimiters are the limiters that the shared queues join.
var sharedLimiters = []string{"l", "k"}

// limiterSettingsOf keeps the settings that have an effect in a limiter.
func limiterSettingsOf(o *fsmpb.QueueSettings) *fsmpb.QueueSettings {
	return &fsmpb.QueueSettings{
		Limiter: 1, Paused: o.Paused, MaxLeased: o.MaxLeased, MaxLeasedPerGroup: o.MaxLeasedPerGroup, RatePeriodS: o.RatePeriodS,
		MaxPerSecond: o.MaxPerSecond, MaxPerPeriod: o.MaxPerPeriod, MaxPerPeriodPerGroup: o.MaxPerPeriodPerGroup,
	}
}

// limitedBy draws that setting. A few values are no limiter.
func (s *speaker) limitedBy(t *rapid.T) string {
	if rarely(t, "any limiter", 20) {
		return s.queue(t)
	}
	return one(t, "limited_by", []string{"l", "", "", "k", "l"})
}

func joinLimiter(queue, limiter string) *fsmpb.Command {
	return updateQueue(&fsmpb.UpdateQueue{Name: queue, LimitedBy: &limiter})
}

// tightLimits returns an update with limits that a few jobs reach.
func tightLimits(t *rapid.T, limiter string) *fsmpb.Command {
	return updateQueue(&fsmpb.UpdateQueue{
		Name: limiter, LiftPauses: true, Paused: new(uint32(0)),
		MaxLeased:            new(one(t, "max_leased", []uint64{2, 0, 1, 5})),
		MaxLeasedPerGroup:    new(one(t, "max_leased_per_group", []uint64{1, 0, 2})),
		MaxPerSecond:         new(one(t, "max_per_second", []uint32{0, 0, 1, 3})),
		MaxPerPeriod:         new(one(t, "max_per_period", []uint32{0, 0, 4})),
		MaxPerPeriodPerGroup: new(one(t, "max_per_period_per_group", []uint32{0, 1, 2})),
		RatePeriodS:          new(one(t, "rate_period", []uint32{5, 2, 20})),
	})
}

// shareLimits lets the shared queues compete for a tight limiter, while their jobs meet the other features.
func (c *comparison) shareLimits(t *rapid.T) {
	s := c.speaker
	c.prepareQueues(t)
	c.say(t, tightLimits(t, "l"))
	for _, queue := range sharedQueues {
		c.say(t, joinLimiter(queue, "l"))
		c.sendInGroups(t, queue)
	}
	for range draw(t, "steps", 30, 60) {
		queue := one(t, "member", sharedQueues)
		switch n := anyNumber.Draw(t, "step") % 20; {
		case n < 2 || len(c.model.queues[queue].all()) == 0:
			c.sendInGroups(t, queue)
		case n < 7:
			c.askAll(t)
		case n < 14:
			c.endRun(t, queue)
		case n < 16:
			c.changeMembership(t, queue)
		case n < 17:
			c.say(t, s.flowCommand(t, queue))
		case n < 18:
			c.add(s.time(t), []*fsmpb.Command{s.command(t)})
		default:
			c.askWhy(t)
		}
		if rarely(t, "check", 10) {
			c.check(t)
		}
	}
	c.check(t)
	c.say(t, updateQueue(&fsmpb.UpdateQueue{Name: "l", MaxLeased: new(uint64(100)), LiftPauses: true}))
}

func (c *comparison) sendInGroups(t *rapid.T, queue string) {
	many := send(queue, draw(t, "messages", 3, 8))
	for _, m := range many.GetSendMessage().Messages {
		m.Group = one(t, "group", []string{"g1", "g2", "", "g3", "g4"})
		if c.speaker.fifo == 0 && rarely(t, "priority", 5) {
			m.Priority = 5
		}
	}
	c.say(t, many)
}

// askAll lets some members receive at the same time.
func (c *comparison) askAll(t *rapid.T) {
	var commands []*fsmpb.Command
	for _, queue := range rapid.Permutation(sharedQueues).Draw(t, "order")[:one(t, "members", []int{3, 1, 2})] {
		command := receive(queue, one(t, "max", []int{1, 4}))
		if rarely(t, "any receive", 4) {
			command.Op = &fsmpb.Command_ReceiveMessage{ReceiveMessage: c.speaker.receive(t, queue)}
		}
		command.Principal, commands = c.speaker.users[0], append(commands, command)
	}
	c.speaker.now += one(t, "pause", []int64{0, 10, 1_000})
	c.add(c.speaker.now, commands)
}

// endRun uses the receipt of a job whose lease may have expired.
func (c *comparison) endRun(t *rapid.T, queue string) {
	q := c.model.queues[queue]
	begun := slices.DeleteFunc(slices.Clone(q.messages), func(x *modelMessage) bool { return x.receivedMS == 0 })
	if len(begun) == 0 {
		c.say(t, receive(queue, 2))
		return
	}
	x := one(t, "job", begun)
	r := &fsmpb.Receipt{Queue: q.id, Number: x.number, Delivery: x.deliveries}
	if rarely(t, "full target", 3) {
		c.overfillTargets(t, queue, r)
		return
	}
	pause := &fsmpb.PauseRequest{Group: rapid.Bool().Draw(t, "group"), Seconds: 2}
	c.say(t, commandOf(nil, queue, one(t, "end", []*fsmpb.Operation{
		{Delete: r},
		{Return: &fsmpb.MessageReturn{Receipt: r, NotBegun: true}},
		{Return: &fsmpb.MessageReturn{Receipt: r, Pause: pause}},
		{Return: &fsmpb.MessageReturn{Receipt: r, Wait: &fsmpb.Wait{Kind: sleepEntry, Name: "z"}, DelayS: new(uint32(1))}},
		{Change: &fsmpb.VisibilityChange{Receipt: r, Renewal: true, VisibilityTimeoutS: 5}},
		{Delete: r},
	})))
}

// overfillTargets lets a running job write to queues that have no room.
func (c *comparison) overfillTargets(t *rapid.T, queue string, r *fsmpb.Receipt) {
	others := rapid.Permutation(without(sharedQueues, []string{queue})).Draw(t, "targets")
	var jobs []*fsmpb.QueuedMessage
	for _, to := range others[:draw(t, "full targets", 1, 2)] {
		jobs = append(jobs, &fsmpb.QueuedMessage{Queue: to, Message: &fsmpb.NewMessage{Group: "g1"}})
		limit := updateQueue(&fsmpb.UpdateQueue{Name: to, MaxLength: new(uint64(1))})
		c.add(c.speaker.now, asAdmin(c, one(t, "limit", []*fsmpb.Command{limit, limitBytes(to, 10)})))
	}
	if rarely(t, "topic", 4) {
		c.say(t, updateQueue(&fsmpb.UpdateQueue{Name: others[0], Topics: &fsmpb.TopicList{Names: []string{"t"}}}))
		jobs[0].Queue = "t"
	}
	c.add(c.speaker.now, asAdmin(c, commandOf(nil, queue, one(t, "write", []*fsmpb.Operation{
		{Delete: r, FollowUps: jobs, Overflow: !rarely(t, "without overflow", 5)},
		{Change: &fsmpb.VisibilityChange{Receipt: r, Renewal: true, Try: &fsmpb.Try{Name: "charge"}, Rollback: &fsmpb.RollbackOptions{OnRollback: jobs[0]}}},
		{Return: &fsmpb.MessageReturn{Receipt: r, Queue: others[0]}},
		{Change: &fsmpb.VisibilityChange{Receipt: r, Renewal: true, Step: &fsmpb.Step{Name: c.speaker.stepName(t)}, Send: jobs}},
		{Return: &fsmpb.MessageReturn{Receipt: r, Restart: &fsmpb.Restart{Body: "again", Send: jobs}}},
	}))))
	c.askWhy(t)
	if rarely(t, "the targets stay full", 3) {
		c.stayFull(t, queue, jobs)
	}
	if rarely(t, "the member changes", 4) {
		c.changeMembership(t, queue)
	}
	for _, to := range others {
		c.say(t, updateQueue(&fsmpb.UpdateQueue{Name: to, MaxLength: new(uint64(unlimited))}))
		c.say(t, deleteQuota(to))
	}
}

// stayFull lets a member look at its full targets several times, and write to them again if it gets a job.
func (c *comparison) stayFull(t *rapid.T, queue string, jobs []*fsmpb.QueuedMessage) {
	for range 3 {
		c.speaker.now += 1_000
		c.add(c.speaker.now, asAdmin(c, receive(queue, 2)))
	}
	c.check(t)
	q := c.model.queues[queue]
	if i := slices.IndexFunc(q.all(), func(x *modelMessage) bool { return x.place == "leased" }); i >= 0 {
		r := &fsmpb.Receipt{Queue: q.id, Number: q.all()[i].number, Delivery: q.all()[i].deliveries}
		c.add(c.speaker.now, asAdmin(c, commandOf(nil, queue, &fsmpb.Operation{Delete: r, FollowUps: jobs, Overflow: true})))
	}
}

func asAdmin(c *comparison, commands ...*fsmpb.Command) []*fsmpb.Command {
	for _, command := range commands {
		command.Principal = c.speaker.users[0]
	}
	return commands
}

// changeMembership changes a member or its limiter, and receives in the same log entry, before any timer can react.
func (c *comparison) changeMembership(t *rapid.T, queue string) {
	leaveAll := []*fsmpb.Command{joinLimiter("a", ""), joinLimiter("b", ""), joinLimiter("c", ""), deleteQueue("l")}
	changes := one(t, "change", [][]*fsmpb.Command{
		{joinLimiter(queue, "k")}, {purgeQueue(queue)}, {joinLimiter(queue, "")}, {tightLimits(t, "l")}, leaveAll,
		{updateQueue(c.speaker.update(t, "l"))}, {deleteQueue(queue), c.speaker.create(t, queue)},
	})
	c.add(c.speaker.now, asAdmin(c, append(changes, receive(one(t, "member", sharedQueues), 2))...))
	if c.model.queues["l"] == nil {
		c.say(t, c.speaker.create(t, "l"))
	}
	for _, member := range sharedQueues {
		if q := c.model.queues[member]; q != nil && q.settings.LimitedBy != "l" {
			c.say(t, receive(member, 2))
			c.askAll(t)
			c.say(t, joinLimiter(member, "l"))
		}
	}
}
