package fsm

import (
	"slices"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func (m *model) wantNeeds(t *rapid.T, f *FSM, name string) {
	v := f.View()
	defer v.Close()
	if got, want := v.Queue(name).NeededBy, m.neededBy(name); !proto.Equal(got, want) {
		t.Fatalf("%s is needed by {%v}, the model has {%v}", name, got, want)
	}
}

// neededBy searches everything for what will send to a queue. It returns nil if nothing does.
func (m *model) neededBy(name string) *fsmpb.QueueNeeds {
	n := &fsmpb.QueueNeeds{Members: uint32(len(m.membersOf(m.queues[name])))}
	for _, q := range m.queues {
		if q.settings.GetDeadLetterQueue() == name || q.settings.OnDead == name {
			n.Queues++
		}
		if slices.Contains(q.settings.Topics, name) && !q.isTemporary() {
			n.Subscribers++
		}
	}
	for _, r := range m.schedules {
		if r.Queue == name {
			n.Schedules++
		}
	}
	for _, t := range m.sets {
		if t.Queue == name && t.EndedMs == 0 {
			n.Sets++
		}
	}
	for _, t := range m.tasks {
		r := t.Create.Return
		goesBack := r != nil && r.Queue == "" && !r.Dead && t.Create.Queue == m.queues[name].settings.GetDeadLetterQueue()
		if t.EndedMs == 0 && (r.GetQueue() == name || goesBack) {
			n.Tasks++
		}
	}
	if proto.Size(n) == 0 {
		return nil
	}
	return n
}
