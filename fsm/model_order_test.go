package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// put changes the place of a message. If no other message counts for its group, the group joins the others as if it had just
// been served.
func (m *model) put(q *modelQueue, x *modelMessage, place string, at int64) {
	if x.place == "delayed" && x.deliveries == 0 {
		x.readyMS = x.atMS
	}
	q.endGroupWait(x)
	x.place, x.atMS, x.sinceMS = place, at, m.now
	joined := place == "ready" || q.holds(x)
	if joined && !x.joined && !slices.ContainsFunc(q.messages, func(o *modelMessage) bool { return o.joined && o.group == x.group }) {
		q.turn++
		q.served[x.group] = q.turn
	}
	x.joined = joined
	q.keepOrder()
}

// holds reports whether a message is one of those that a group cannot have at the same time in a FIFO queue.
func (q *modelQueue) holds(x *modelMessage) bool {
	return x.place == "leased" || q.settings.Fifo != 0 && x.place == "delayed" && x.deliveries > 0 && !x.awaitsKey()
}

// held counts the messages that each group holds.
func (q *modelQueue) held() map[string]uint64 {
	held := map[string]uint64{}
	for _, x := range q.messages {
		if q.holds(x) {
			held[x.group]++
		}
	}
	return held
}

// resuming counts the ready jobs of each group to which no rate applies.
func (q *modelQueue) resuming() map[string]int {
	all := map[string]int{}
	for _, x := range q.messages {
		if x.place == "ready" && x.resumes {
			all[x.group]++
		}
	}
	return all
}

// next returns the message that a receive delivers after the message last, or nil.
func (q *modelQueue) next(last *modelMessage) *modelMessage {
	held, fifo, limit := q.held(), q.settings.Fifo != 0, q.settings.MaxLeasedPerGroup
	continues := func(x *modelMessage) int {
		if fifo && last != nil && last.group == x.group && !q.isAtRate(x.group) {
			return 0
		}
		return 1
	}
	var can []*modelMessage
	for _, x := range q.messages {
		atLimit := !fifo && x.group != "" && limit > 0 && held[x.group] >= limit || q.isAtRate(x.group) && !x.resumes
		if x.place == "ready" && !atLimit && !q.isPaused(x.group) && !q.waits[x.group] && !q.waitsForDrain(x) && (!fifo || held[x.group] == 0 || continues(x) == 0) {
			can = append(can, x)
		}
	}
	if len(can) == 0 {
		return nil
	}
	return slices.MinFunc(can, func(a, b *modelMessage) int {
		return cmp.Or(
			cmp.Compare(continues(a), continues(b)),
			cmp.Compare(b.rank(), a.rank()),
			cmp.Compare(held[a.group], held[b.group]),
			cmp.Compare(q.served[a.group], q.served[b.group]),
			cmp.Compare(a.inLine(), b.inLine()),
		)
	})
}

// deliverable counts the ready messages that receives could lease without limits. It is 0 if the next receive finds nothing.
func (q *modelQueue) deliverable() (n int) {
	held, resuming, fifo := q.held(), q.resuming(), q.settings.Fifo != 0
	for _, x := range q.messages {
		if x.place == "ready" && !q.isPaused(x.group) && !q.waits[x.group] && !(fifo && held[x.group] > 0) && (!q.isAtRate(x.group) || resuming[x.group] > 0) {
			n++
		}
	}
	if q.next(nil) == nil {
		return 0
	}
	return n
}

// inOrder returns how long a new message waits. In a FIFO queue, it does not become ready before an older one. late means that
// the delay of an older one has expired, but the next entry makes it ready.
func (q *modelQueue) inOrder(now, wait int64) (ms int64, late bool) {
	if q.settings.Fifo == 0 {
		return wait, false
	}
	q.fifoReadyMS = now + max(q.waitForOlder(now), wait)
	return q.fifoReadyMS - now, slices.ContainsFunc(q.messages, func(x *modelMessage) bool { return x.place == "delayed" && x.atMS <= now })
}

func (q *modelQueue) waitForOlder(now int64) int64 {
	if q.count("delayed") == 0 {
		return 0
	}
	return q.fifoReadyMS - now
}

// groupLines formats the groups as wantGroups does.
func (q *modelQueue) groupLines() (lines []string) {
	ready, held := map[string]uint64{}, q.held()
	for _, x := range q.messages {
		if x.place == "ready" {
			ready[x.group]++
		}
	}
	for group, served := range q.served {
		if n := ready[group]; n+held[group] > 0 {
			lines = append(lines, fmt.Sprintf("%q: %d ready, %d held, served %d", group, n, held[group], served))
		}
	}
	slices.Sort(lines)
	return lines
}

// wantGroups compares the counters of all groups with the model, and the lists of groups and of their first messages with the
// counters.
func (m *model) wantGroups(t *rapid.T, f *FSM) {
	r := f.Store().NewReader()
	defer r.Close()
	for name, want := range m.queues {
		q := f.state.queues[name]
		groups := []*fsmpb.Group{q.Rec.Plain}
		lower, upper := store.Groups(q.Rec.Id)
		r.Scan(lower, upper, func(_, value []byte) bool {
			groups = append(groups, decoded(t, value, &fsmpb.Group{}))
			return true
		})
		var lines []string
		var turns []store.Turn
		grouped, first := uint64(0), make([]uint32, len(q.Rec.Turns))
		for _, rec := range groups {
			if rec.Ready+rec.Held > 0 {
				lines = append(lines, fmt.Sprintf("%q: %d ready, %d held, served %d", rec.Name, rec.Ready, rec.Held, rec.Turn))
			}
			g := &jobstate.Group{Rec: rec, Hash: jobstate.HashOfGroup(rec.Name)}
			if g.Hash == 0 {
				continue
			}
			wantFirst(t, f, r, q, g)
			if turn, can := q.TurnOf(g); can {
				turns = append(turns, turn)
				grouped += rec.Ready
				first[turn.Priority+limits.MaxPriority]++
			}
		}
		slices.Sort(lines)
		if got, want := fmt.Sprint(lines), fmt.Sprint(want.groupLines()); got != want {
			t.Fatalf("queue %s has the groups\n%s\nand the model has\n%s", name, got, want)
		}
		if q.Rec.Grouped != grouped || fmt.Sprint(q.Rec.Turns) != fmt.Sprint(first) {
			t.Fatalf("queue %s counts %d ready messages of groups and the groups %v; a recount finds %d and %v", name, q.Rec.Grouped, q.Rec.Turns, grouped, first)
		}
		slices.SortFunc(turns, func(a, b store.Turn) int { return slices.Compare(store.TurnKey(0, a), store.TurnKey(0, b)) })
		lower, upper = store.Turns(q.Rec.Id)
		r.Scan(lower, upper, func(key, _ []byte) bool {
			if len(turns) == 0 || store.ParseTurn(key) != turns[0] {
				t.Fatalf("queue %s lists the group %+v, expected the first of %+v", name, store.ParseTurn(key), turns)
			}
			turns = turns[1:]
			return true
		})
		if len(turns) > 0 {
			t.Fatalf("queue %s does not list the groups %+v", name, turns)
		}
	}
}

// wantFirst checks that the record of a group has its first ready messages.
func wantFirst(t *rapid.T, f *FSM, r *store.Reader, q *queue, g *jobstate.Group) {
	if n := len(g.Rec.First); n > f.state.budget.firstOfGroup || (n == 0) != (g.Rec.Ready == 0) {
		t.Fatalf("group %q has %d ready messages and lists %d", g.Rec.Name, g.Rec.Ready, n)
	}
	i := 0
	lower, upper := store.ReadyAfter(q.Rec.Id, g.Hash, jobstate.MaxRank, 0)
	r.Scan(lower, upper, func(key, value []byte) bool {
		if item := f.state.readyMessage(key, value); g.At(i) != item {
			t.Fatalf("group %q has %+v as message %d, and lists %+v", g.Rec.Name, item, i, g.At(i))
		}
		i++
		return i < len(g.Rec.First)
	})
}
