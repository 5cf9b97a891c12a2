package fsm

import (
	"cmp"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// teamQueues has names that share prefixes, beside those of the other actions. at is a topic.
var teamQueues = []string{"a", "ab", "b", "abc", "at", "a", "t", "c"}

// reachQuotas mixes commands of all kinds with quotas that are close to the usage. It can begin
// with an upgrade, so that older jobs are counted meanwhile. Later actions meet some of the quotas.
func (c *comparison) reachQuotas(t *rapid.T) {
	s := c.speaker
	c.prepareQueues(t)
	c.prepareTeam(t)
	s.inTeams = true
	defer func() { s.inTeams = false }()
	for range 14 {
		queue := s.queue(t)
		c.say(t, s.flowCommand(t, queue))
		c.say(t, s.quotaCommand(t, queue))
		c.meetQuota(t, queue)
		c.add(s.now, []*fsmpb.Command{s.command(t)})
	}
	c.check(t)
}

// prepareTeam creates the queues that only reachQuotas names.
func (c *comparison) prepareTeam(t *rapid.T) {
	for _, names := range [][2]string{{"at", "t"}, {"abc", "b"}, {"ab", "a"}} {
		create := c.speaker.create(t, names[1])
		q := create.GetCreateQueue()
		q.Name = names[0]
		if q.Name == "ab" {
			q.Settings.Topics, q.Settings.OnDead = []string{"at"}, ""
			q.Settings.DeadLetterQueue = one(t, "dead_letter_queue", []string{"abc", "a"})
		}
		c.say(t, create)
	}
}

// quotaCommand changes a quota for a queue. Most limits are just reached, or just not.
func (s *speaker) quotaCommand(t *rapid.T, queue string) *fsmpb.Command {
	m, c := s.model, &fsmpb.PutQuota{Prefix: queue[:draw(t, "prefix", 1, len(queue))]}
	var open int64
	for name, q := range m.queues {
		if strings.HasPrefix(name, c.Prefix) && len(m.quotaFor(name).GetPrefix()) <= len(c.Prefix) {
			open += m.openBytes(q)
		}
	}
	switch {
	case rarely(t, "delete", 8):
		return deleteQuota(c.Prefix)
	case rarely(t, "low disk", 10):
		return trimExcept(m.finishedBytes(cmp.Or(m.queues[queue], &modelQueue{})))
	case rarely(t, "objects", 6):
		c.MaxObjects = new(int64(draw(t, "max_objects", 0, 5)))
	case m.quotas[c.Prefix].GetFull(), rarely(t, "brake", 8):
		c.Full = new(!m.quotas[c.Prefix].GetFull())
	default:
		times := one(t, "times", []int64{2, 3, 1, 6})
		c.MaxBytes = new(open/times + one(t, "room", []int64{0, 0, 1, 300}))
	}
	c.IfVersion = s.ifVersion(t, versionOf(m.quotas[c.Prefix], quotaVersion))
	return putQuota(c)
}

// meetQuota does something that a quota can reject.
func (c *comparison) meetQuota(t *rapid.T, queue string) {
	c.continueAtQuota(t, queue)
	s, jobs := c.speaker, c.model.queues[queue].all()
	if c.model.queues[queue].isTopic() {
		c.say(t, sendAll(queue, s.published(t, queue), s.published(t, queue)))
	}
	if len(jobs) == 0 || rarely(t, "no job", 5) {
		command := one(t, "kind", []func(*rapid.T, string) *fsmpb.Command{s.scheduleCommand, s.setCommand})
		for range 3 {
			c.add(s.now, []*fsmpb.Command{command(t, queue)})
		}
		return
	}
	stage := one(t, "stage", []func(*rapid.T, string, *modelMessage){
		c.succeed, c.grow, c.ask, c.replaceAtQuota, c.choose, c.interruptCall,
		c.loop, c.sendToKey, c.dieWithNotice, c.crowd, c.stall, c.passAlong, c.handOnBorrowed,
	})
	stage(t, queue, one(t, "job", jobs))
}

// replaceAtQuota replaces a job that has filled its quota, by one of about the same size.
func (c *comparison) replaceAtQuota(t *rapid.T, queue string, _ *modelMessage) {
	for _, most := range []int64{0, one(t, "max_bytes", []int64{100, 30})} {
		job := &fsmpb.NewMessage{Content: make([]byte, draw(t, "size", 4, 5)), Key: "j1", IfExists: fsmpb.IfExists_REPLACE}
		c.say(t, limitBytes(queue, most))
		c.say(t, sendAll(queue, job))
	}
}

// succeed finishes a job with follow-up jobs.
func (c *comparison) succeed(t *rapid.T, _ string, x *modelMessage) {
	s := c.speaker
	if queue, r := c.lease(t, x.number); r != nil {
		o := &fsmpb.Operation{Delete: r, FollowUps: s.sendsOf(t, queue, x, 1), Overflow: rarely(t, "overflow", 2)}
		c.say(t, mergedAlone(queue, o))
	}
}

// grow saves steps, goes on with any job of the queue, and often ends the first one.
func (c *comparison) grow(t *rapid.T, _ string, x *modelMessage) {
	if queue, r := c.lease(t, x.number); r != nil {
		for range draw(t, "steps", 1, 3) {
			c.say(t, saveStep(queue, r, &fsmpb.Step{Name: c.speaker.stepName(t)}))
		}
		c.say(t, c.speaker.flowCommand(t, queue))
		if rarely(t, "end", 2) {
			c.say(t, mergedAlone(queue, &fsmpb.Operation{Delete: r, Result: c.speaker.result(t)}))
		}
	}
}

// crowd lets several jobs of a queue save a large step and wait, near 1.5 times their quota.
func (c *comparison) crowd(t *rapid.T, queue string, _ *modelMessage) {
	jobs := slices.Clone(c.model.queues[queue].all())
	for _, x := range jobs[:min(len(jobs), draw(t, "waiting", 2, 3))] {
		if at, r := c.lease(t, x.number); r != nil && c.model.queues[at] != nil {
			most := c.model.openBytes(c.model.queues[at]) / 2
			c.say(t, limitBytes(at, 0))
			c.say(t, send(at, 1))
			c.say(t, saveStep(at, r, &fsmpb.Step{Name: strings.Repeat("n", 100)}))
			c.say(t, limitBytes(at, most))
			c.say(t, returnJobs(at, &fsmpb.MessageReturn{Receipt: r, Wait: &fsmpb.Wait{Kind: signalEntry, Name: "z"}}))
		}
	}
}

// stall lets a job outgrow a tiny quota, and goes on with its queue.
func (c *comparison) stall(t *rapid.T, _ string, x *modelMessage) {
	if queue, r := c.lease(t, x.number); r != nil {
		c.say(t, limitBytes(queue, 1))
		for _, name := range []string{"s", "t", "u"} {
			c.say(t, saveStep(queue, r, &fsmpb.Step{Name: strings.Repeat(name, 100)}))
		}
		c.say(t, returnJobs(queue, &fsmpb.MessageReturn{Receipt: r}))
		for range 3 {
			c.say(t, receive(queue, 2))
			c.say(t, c.speaker.flowCommand(t, queue))
		}
	}
}

// passAlong hands a job through the queues of a team that is far above its quota.
func (c *comparison) passAlong(t *rapid.T, _ string, x *modelMessage) {
	c.say(t, limitBytes("a", 10))
	for number, left := x.number, 3; left > 0; number, left = c.model.sent, left-1 {
		queue, r := c.lease(t, number)
		if r == nil {
			return
		}
		to := one(t, "target", []string{"abc", "ab", "a"})
		job := &fsmpb.NewMessage{Group: "g1", Content: encode(&fsmpb.Content{Body: "next"})}
		call := &fsmpb.Wait{Kind: callEntry, Name: "p", Queue: to, Children: []*fsmpb.NewMessage{job}}
		c.say(t, one(t, "way", []*fsmpb.Command{
			mergedAlone(queue, &fsmpb.Operation{Delete: r, FollowUps: []*fsmpb.QueuedMessage{{Queue: to, Message: job}}}),
			returnJobs(queue, &fsmpb.MessageReturn{Receipt: r, Wait: call}),
			returnJobs(queue, &fsmpb.MessageReturn{Receipt: r, Queue: to}),
		}))
	}
}

// handOnBorrowed lets a job that has needed a share send to a queue that has used up its own.
func (c *comparison) handOnBorrowed(t *rapid.T, _ string, x *modelMessage) {
	job := &fsmpb.NewMessage{Group: "g1"}
	jobs := []*fsmpb.QueuedMessage{{Queue: "ab", Message: job}, {Queue: "abc", Message: job}}
	c.say(t, limitBytes("a", 10))
	c.say(t, purgeQueue("ab"))
	c.say(t, purgeQueue("abc"))
	for number := x.number; len(jobs) > 0; number, jobs = c.model.sent, jobs[:len(jobs)-1] {
		if queue, r := c.lease(t, number); r != nil {
			c.say(t, mergedAlone(queue, &fsmpb.Operation{Delete: r, FollowUps: jobs}))
		}
	}
}
