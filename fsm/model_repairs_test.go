package fsm

import (
	"slices"
	"strings"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

const wrongState = "wrong_state"

// edited returns the content with which a job continues after a return by its ID.
func (m *model) edited(by *modelCaller, to *modelQueue, x *modelMessage, r *fsmpb.MessageReturn) (content []byte, code string) {
	if r.Body == nil {
		return x.content, ""
	}
	decoded, limit := codec.ContentOf(x.content), int(to.settings.MaxMessageBytes)
	decoded.Body = *r.Body
	content = encode(decoded)
	switch {
	case x.place == "leased", x.wait != nil, x.waitsFor != 0, x.awaitsKey():
		return nil, wrongState
	case m.lacksSource(by, fsmpb.Verb_MANAGE, x) != nil:
		return nil, errcode.Forbidden
	case limit > 0 && ContentBytes(decoded) > limit:
		return nil, errcode.MessageTooLong
	case len(content) > len(x.content) && m.quotaRejects(by, to, &fsmpb.NewMessage{Content: content}, nil):
		m.note("a quota rejects an edit", true)
		return nil, errcode.QueueFull
	}
	m.note("a job with steps is edited", x.hasSteps())
	return content, ""
}

// rerun is a send of what a finished job had, unless its key says that the job is out of date.
func (m *model) rerun(by *modelCaller, q *modelQueue, id *fsmpb.Receipt) *fsmpb.ReturnedMessage {
	fails := func(code string) *fsmpb.ReturnedMessage {
		return &fsmpb.ReturnedMessage{Error: &fsmpb.Error{Code: code}}
	}
	x := q.job(id.GetNumber())
	lastIn, last := m.lastRerun(q, x)
	isRerun := last != nil && (last.isOpen() || last.place == "done")
	switch {
	case by == nil || !jobid.IsID(id):
		return fails(errcode.Invalid)
	case q.find(id.Number) != nil:
		return fails(wrongState)
	case x == nil || !x.isFinished():
		return fails(errcode.MessageNotFound)
	case m.unmetCondition(x, id.Version, false) != "":
		return fails(errcode.JobChanged)
	case isRerun, x.lostInput || x.hasSends():
		m.note("a second rerun is refused", isRerun)
		return fails(wrongState)
	case m.cannotMove(x):
		return fails("busy")
	}
	m.moved += m.moveCost(x)
	if err := m.lacksSource(by, fsmpb.Verb_MANAGE, x); err != nil {
		return &fsmpb.ReturnedMessage{Error: err.Error}
	}
	n := &fsmpb.NewMessage{Content: x.content, Group: x.group, Key: x.key, Priority: x.priority, KeepS: x.sentKeepS}
	if x.key == "" {
		n.KeepS = new(max(q.keeps(x), q.keeps(&modelMessage{keepS: x.sentKeepS})))
	}
	if x.once {
		n.IfExists, n.NeedsLevel_4 = sendOnce, true
	}
	if code := m.unsendable(q, n); code != "" {
		return fails(code)
	}
	if text := q.keyOf(n); x.key != "" {
		named, _ := m.withoutKey(q, &fsmpb.Receipt{Key: q.ownKey(n), Group: x.group, Ended: true})
		if named == nil { // a key without a group, in a queue whose keys belong to groups
			named = &fsmpb.Receipt{Number: max(q.takenBy(m, text), q.newest(true, func(o *modelMessage) bool { return o.name == text }))}
		}
		isUndone := func(o *modelMessage) bool { return o.isOpen() && o.reserves == modelReservation{q.id, text} }
		if m.openWith(q, text, nil) != nil || named.Number > x.number || slices.ContainsFunc(m.jobs(), isUndone) {
			m.note("a key prevents a rerun", true)
			return fails(errcode.KeyTaken)
		}
	}
	if m.quotaRejects(by, q, n, nil) || uint64(len(q.messages)) >= q.settings.MaxLength {
		return fails(errcode.QueueFull)
	}
	m.note("a job with a key is rerun", x.key != "")
	x.deliveries++
	var again *modelMessage
	if x.key != "" {
		again = m.pushWithKey(x.sender, q, n, nil, nil)
	} else { // also where a send would get the hash of its body
		again = m.push(x.sender, q, n, "", nil, nil)
		again.claimed = true
		x.rerunAs = again.number
		if lastIn == q {
			last.rerunAs = again.number
		}
	}
	again.topic, again.source, again.firstSource = x.topic, x.source, x.firstSource
	m.note("a dead letter is rerun", x.source != "")
	out := &fsmpb.ReturnedMessage{Rerun: again.number, State: again.state()}
	if again.place == "delayed" {
		out.UntilMs = again.atMS
	}
	return out
}

func (s *speaker) addRepair(t *rapid.T, r *fsmpb.MessageReturn) {
	if rarely(t, "edit", 6) {
		r.Body = new(strings.Repeat("e", one(t, "bytes", []int{1, 40, 5_000})))
	} else {
		r.Rerun = rarely(t, "rerun", 10)
	}
}

// repairJobs edits and reruns the jobs that other actions have left behind, in whatever state they are.
func (c *comparison) repairJobs(t *rapid.T) {
	for _, x := range c.model.jobs() {
		if q, _ := c.model.locate(x.number); q != nil && c.repairRarely(t, c.model.nameOf(q), x) {
			break
		}
	}
	for _, name := range sortedKeys(c.model.queues) {
		for range 3 {
			all := c.model.queues[name].all()
			if len(all) == 0 {
				break
			}
			x := latest(t, "job", all)
			r := &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: x.number}, Rerun: x.isFinished()}
			if !r.Rerun {
				r.Body = new(strings.Repeat("e", one(t, "bytes", []int{1, 40, 5_000})))
			}
			c.model.addConditions(t, x, r)
			c.say(t, returnJobs(name, r))
			if r.Rerun && x.key == "" {
				c.say(t, returnJobs(name, &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: x.number}, Rerun: true}))
			}
		}
	}
}

// repairRarely reruns a dead letter, or lets a bulk delete meet a compensation. It reports false for other jobs.
func (c *comparison) repairRarely(t *rapid.T, queue string, x *modelMessage) bool {
	id := &fsmpb.Receipt{Number: x.number}
	switch {
	case codec.ContentOf(x.content).Compensates != nil:
		c.runTask(t, &fsmpb.CreateTask{Queue: queue, Filter: &fsmpb.MessageFilter{}}, nil)
	case x.source != "":
		c.say(t, updateQueue(&fsmpb.UpdateQueue{Name: queue, KeepFinishedS: new(uint32(60))}))
		c.say(t, &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{Queue: queue, Receipts: []*fsmpb.Receipt{id}}}})
		c.say(t, returnJobs(queue, &fsmpb.MessageReturn{Receipt: id, Rerun: true}))
		c.say(t, returnJobs(queue, &fsmpb.MessageReturn{Receipt: id, Rerun: true}))
		if rarely(t, "too late", 3) {
			all := &fsmpb.CreateTask{Queue: queue, Filter: &fsmpb.MessageFilter{State: jobstate.Cancelled.Enum()}, Return: &fsmpb.MessageReturn{Rerun: true}}
			c.runTask(t, all, purgeQueue(queue))
		}
	default:
		return false
	}
	return true
}

// runTask starts a task and takes one step. between can be nil, and comes after the leader's search.
func (c *comparison) runTask(t *rapid.T, create *fsmpb.CreateTask, between *fsmpb.Command) {
	c.say(t, &fsmpb.Command{Op: &fsmpb.Command_CreateTask{CreateTask: create}})
	if task := c.want[len(c.want)-1][0].GetTask(); task != nil {
		step := c.speaker.step(t, task)
		if between != nil {
			c.say(t, between)
		}
		c.add(c.speaker.now, []*fsmpb.Command{{Op: &fsmpb.Command_StepTask{StepTask: step}}})
	}
}

// lastRerun returns the first rerun in the chain of a job that is open or done, or else the last one that is still kept.
func (m *model) lastRerun(q *modelQueue, x *modelMessage) (in *modelQueue, last *modelMessage) {
	for x != nil && x.rerunAs != 0 {
		for q != nil && q.job(x.rerunAs) == nil && q.findFinished(x.rerunAs) != nil {
			q = m.queues[q.findFinished(x.rerunAs).output]
		}
		if q == nil || q.job(x.rerunAs) == nil {
			break
		}
		x = q.job(x.rerunAs)
		if in, last = q, x; x.isOpen() || x.place == "done" {
			break
		}
	}
	return in, last
}
