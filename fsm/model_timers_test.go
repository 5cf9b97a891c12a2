package fsm

import (
	"bytes"
	"slices"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// crowdTimers replaces the sets, and lets many timers of all kinds expire together. Commands then meet timers that are
// overdue, and one timer sets another between two turns. Independent random commands seldom get that far.
func (c *comparison) crowdTimers(t *rapid.T) {
	s, queues, sets := c.speaker, []string{"a", "a", "b"}, setNames[1:]
	say := func(commands ...*fsmpb.Command) {
		for _, command := range commands {
			command.Principal = s.users[0]
		}
		c.add(s.now, commands)
	}
	c.prepareQueues(t)
	for wave := range draw(t, "waves", 2, 6) {
		for _, name := range sets {
			if set := c.model.sets[name]; wave == 0 || set != nil && set.EndedMs != 0 {
				say(&fsmpb.Command{Op: &fsmpb.Command_DeleteSet{DeleteSet: &fsmpb.DeleteSet{Name: name}}},
					&fsmpb.Command{Op: &fsmpb.Command_CreateSet{CreateSet: s.newSet(t, name, one(t, "queue", queues))}})
			}
		}
		for range draw(t, "entries", 1, 4) {
			say(s.crowdCommands(t, one(t, "queue", queues), sets)...)
		}
		s.now += one(t, "pause", []int64{1_000, 2_000, 500, 7_000})
		for range draw(t, "ticks", 0, 3) {
			say(tick())
		}
	}
	c.check(t)
}

// crowdCommands returns an entry that sets many timers or removes their owners.
func (s *speaker) crowdCommands(t *rapid.T, queue string, sets []string) (commands []*fsmpb.Command) {
	limit := func(n uint64) *fsmpb.Command {
		return &fsmpb.Command{Op: &fsmpb.Command_UpdateQueue{UpdateQueue: &fsmpb.UpdateQueue{Name: queue, MaxLength: &n}}}
	}
	switch one(t, "step", []string{"burst", "seal", "send", "receive", "receive", "purge", "any"}) {
	case "burst": // more than one turn
		burst := &fsmpb.SendMessage{Queue: queue}
		for range draw(t, "turns", 1, 3) {
			burst.Messages = append(burst.Messages, slices.Repeat([]*fsmpb.NewMessage{s.message(t, queue, []byte("burst"))}, s.model.budget.duePerTurn+1)...)
		}
		return []*fsmpb.Command{{Op: &fsmpb.Command_SendMessage{SendMessage: burst}}}
	case "send":
		for range draw(t, "sends", 1, 4) {
			commands = append(commands, &fsmpb.Command{Op: &fsmpb.Command_SendMessage{SendMessage: s.send(t, queue)}})
		}
		return commands
	case "seal": // while the queue is full, so timers send the messages of the sets
		commands = append(commands, limit(1))
		for _, name := range sets {
			commands = append(commands, sealSet(name))
		}
		return append(commands, limit(unlimited))
	case "receive":
		all := receive(queue, limits.MaxReceive)
		all.GetReceiveMessage().AttemptId = one(t, "attempt ID", []string{"", "r1"})
		return []*fsmpb.Command{all}
	case "purge":
		return []*fsmpb.Command{purgeQueue(queue)}
	}
	return []*fsmpb.Command{s.queueCommand(t)}
}

// catchUp adds ticks as a leader does, until no timer is overdue. No budget may be too small for that.
func (c *comparison) catchUp(t *rapid.T) {
	most := 10 * (int(c.model.sent) + len(c.logs)) // each message and entry causes a few timers
	for range most {
		if d, ok := c.model.firstDue(); !ok || d.At > c.model.now || c.model.paused {
			return
		}
		c.add(c.model.now, []*fsmpb.Command{tick()})
	}
	t.Fatalf("timers are still overdue after %d ticks: %v", most, c.model.due)
}

// wantTimers compares the cached timers of a replica with those that the model had after the same entry. At the end of a round, a wrong
// timer has mostly expired. It does not read the store, because a scan can empty the write buffer.
func (c *comparison) wantTimers(t *rapid.T, r *modelReplica) {
	want, known := c.timers[r.Applied()]
	w := &r.state.due
	got := w.items[w.head:]
	want = slices.DeleteFunc(slices.Clone(want), func(d store.Due) bool { return !w.complete && !d.Before(w.end) })
	slices.SortFunc(want, func(a, b store.Due) int { return bytes.Compare(a.Key(), b.Key()) })
	if known && !slices.Equal(got, want) {
		t.Fatalf("after entry %d the first timers are %v, the model's %v", r.Applied(), got, want)
	}
}
