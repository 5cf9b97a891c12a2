package fsm

import (
	"fmt"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

const setBody = "all members have ended"

var setNames = []string{"s1", "s1", "s2", "s3"}

// result is small, or so large that it has a record of its own.
func (s *speaker) result(t *rapid.T) string {
	if !rapid.Bool().Draw(t, "with result") {
		return ""
	}
	return one(t, "result", []string{"42", "yes", strings.Repeat("r", jobstate.MaxContentRead+1)})
}

// withResults sometimes gives each receipt of a delete a result.
func (s *speaker) withResults(t *rapid.T, c *fsmpb.DeleteMessage) *fsmpb.DeleteMessage {
	if rapid.Bool().Draw(t, "with results") {
		for range c.Receipts {
			c.Results = append(c.Results, s.result(t))
		}
	}
	return c
}

func (s *speaker) progress(t *rapid.T) *string {
	if !rapid.Bool().Draw(t, "with progress") {
		return nil
	}
	return new(one(t, "progress", []string{"1/2", "2/2", ""}))
}

// withExtras sometimes keeps a message for its own time, or lets it join a set. Few name a set that does not exist.
func (s *speaker) withExtras(t *rapid.T, m *fsmpb.NewMessage) *fsmpb.NewMessage {
	if seconds := one(t, "keep", []int{-1, -1, -1, 0, 1, 5, 600}); seconds >= 0 {
		m.KeepS = new(uint32(seconds))
	}
	name := one(t, "set", setNames)
	if set, n := s.model.sets[name], draw(t, "joins", 0, 19); n == 19 || n > 7 && set != nil && set.SealedMs+set.EndedMs == 0 {
		m.Set = name
	}
	return m
}

// setCommand creates, seals or deletes a set, or trims finished jobs.
func (s *speaker) setCommand(t *rapid.T, queue string) *fsmpb.Command {
	c, name := &fsmpb.Command{Principal: s.principal(t)}, one(t, "set", setNames)
	set := s.model.sets[name]
	switch n := draw(t, "set command", 0, 9); {
	case n == 9:
		return &fsmpb.Command{Op: &fsmpb.Command_TrimFinished{TrimFinished: &fsmpb.TrimFinished{Percent: one(t, "percent", []uint32{10, 50, 100})}}}
	case n == 8 || set == nil && n < 7:
		c.Op = &fsmpb.Command_CreateSet{CreateSet: s.newSet(t, name, queue)}
	case n == 6 || set != nil && set.EndedMs != 0 && n < 5:
		c.Op = &fsmpb.Command_DeleteSet{DeleteSet: &fsmpb.DeleteSet{Name: name, Cancel: draw(t, "cancel", 0, 2) < 2}}
	default:
		c.Op = &fsmpb.Command_SealSet{SealSet: &fsmpb.SealSet{Name: name}}
	}
	return c
}

func (s *speaker) newSet(t *rapid.T, name, queue string) *fsmpb.CreateSet {
	c := &fsmpb.CreateSet{Name: name, Queue: queue}
	if draw(t, "only counts", 0, 4) < 4 {
		c.Message = s.message(t, queue, nil)
		c.Message.Content = encode(&fsmpb.Content{Body: setBody})
		c.Message.Key, c.Message.Set, c.Message.IfExists = "", "", fsmpb.IfExists_BY_WINDOW
	}
	return c
}

// crowdSets lets a new user who can only send compete with the admin for the last sets.
func (c *comparison) crowdSets(t *rapid.T) {
	s := c.speaker
	if c.model.budget.sets == limits.MaxSets {
		return
	}
	say := func(p *fsmpb.Principal, command *fsmpb.Command) {
		command.Principal = p
		s.now++
		c.add(s.now, []*fsmpb.Command{command})
	}
	c.prepareQueues(t)
	say(s.users[0], &fsmpb.Command{Op: &fsmpb.Command_RegisterUser{RegisterUser: &fsmpb.RegisterUser{
		Name: "producer", Can: []*fsmpb.Right{{Verb: fsmpb.Verb_SEND, Pattern: "a"}},
	}}})
	u := c.model.users["producer"]
	producer := &fsmpb.Principal{Name: u.GetName(), User: u.GetId(), Version: u.GetVersion()}
	for i := range 10 {
		p, name := one(t, "creator", []*fsmpb.Principal{producer, producer, s.users[0]}), fmt.Sprint("crowd", i)
		say(p, &fsmpb.Command{Op: &fsmpb.Command_CreateSet{CreateSet: &fsmpb.CreateSet{Name: name, Queue: "a"}}})
		if rapid.Bool().Draw(t, "ends") {
			say(p, sealSet(name))
		}
	}
	for i := range 10 { // so that other sets can replace them
		say(s.users[0], sealSet(fmt.Sprint("crowd", i)))
	}
}

// finishJobs replaces the set s1, and lets its members end in every way. Independent random commands seldom end a set.
func (c *comparison) finishJobs(t *rapid.T) {
	s := c.speaker
	say := func(command *fsmpb.Command) {
		command.Principal = s.users[0]
		s.now += one(t, "pause", []int64{0, 10, 300, 1_000})
		c.add(s.now, []*fsmpb.Command{command})
	}
	sendTo := func(queue string) {
		send := &fsmpb.SendMessage{Queue: queue}
		for range draw(t, "messages", 1, 3) {
			m := s.message(t, queue, []byte("member"))
			m.Set = one(t, "set", []string{"s1", "s1", "s1", ""})
			send.Messages = append(send.Messages, m)
		}
		say(&fsmpb.Command{Op: &fsmpb.Command_SendMessage{SendMessage: send}})
	}
	c.prepareQueues(t)
	replaceSet := func() {
		say(&fsmpb.Command{Op: &fsmpb.Command_DeleteSet{DeleteSet: &fsmpb.DeleteSet{Name: "s1"}}})
		say(&fsmpb.Command{Op: &fsmpb.Command_CreateSet{CreateSet: s.newSet(t, "s1", "c")}})
		sendTo("a")
	}
	replaceSet()
	steps := draw(t, "steps", 10, 25)
	seal := draw(t, "seal", 0, steps/2)
	again := draw(t, "steps before the name is reused", 0, 3*steps)
	for i := range steps {
		if i == again {
			replaceSet()
		}
		if i == seal {
			say(&fsmpb.Command{Op: &fsmpb.Command_SealSet{SealSet: &fsmpb.SealSet{Name: "s1"}}})
		}
		queues := slices.DeleteFunc([]string{"b", "a", "a", "c"}, func(name string) bool { return name != "a" && len(c.model.queues[name].all()) == 0 })
		queue := one(t, "queue", queues)
		if all := c.model.queues[queue].all(); len(all) > 0 && draw(t, "sends", 0, 7) < 7 {
			say(s.jobCommand(t, queue, one(t, "job", all)))
		} else {
			sendTo(queue)
		}
	}
	c.check(t) // later commands may delete the results and the message of the set
}

// jobCommand takes a job one step further. It uses the receipt if there is a valid one.
func (s *speaker) jobCommand(t *rapid.T, queue string, x *modelMessage) *fsmpb.Command {
	r, step := &fsmpb.Receipt{Number: x.number}, one(t, "step", []string{"return", "delete", "return", "follow", "return", "delete", "return", "purge"})
	if x.place == "ready" && draw(t, "receive", 0, 2) < 2 {
		receive := &fsmpb.ReceiveMessage{Queue: queue, Max: 3, VisibilityTimeoutS: new(one(t, "visibility", []uint32{30, 1, 0}))}
		return &fsmpb.Command{Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: receive}}
	}
	if x.attempts > 0 && draw(t, "by ID", 0, 3) < 3 {
		r.Queue, r.Delivery = s.model.queues[queue].id, x.deliveries
	}
	switch {
	case x.place == "leased" && x.output == "" && rapid.Bool().Draw(t, "reports"):
		change := &fsmpb.VisibilityChange{Receipt: r, VisibilityTimeoutS: 2, Progress: new("1/2")}
		return &fsmpb.Command{Op: &fsmpb.Command_ChangeVisibility{ChangeVisibility: &fsmpb.ChangeVisibility{Queue: queue, Changes: []*fsmpb.VisibilityChange{change}}}}
	case step == "delete" || step == "follow":
		c := s.withResults(t, &fsmpb.DeleteMessage{Queue: queue, Receipts: []*fsmpb.Receipt{r}})
		if step == "follow" {
			c.Send = []*fsmpb.QueuedMessage{{Queue: one(t, "to", []string{"a", "b"}), Message: &fsmpb.NewMessage{Content: []byte("follows"), Set: "s1"}}}
		}
		return &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: c}}
	case step == "purge":
		return purgeQueue(queue)
	}
	back := &fsmpb.MessageReturn{Receipt: r, Error: one(t, "error", []string{"crash", ""}), Queue: one(t, "to", []string{"", "a", "b", "", "c"})}
	return &fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: &fsmpb.ReturnMessage{Queue: queue, Returns: []*fsmpb.MessageReturn{back}}}}
}
