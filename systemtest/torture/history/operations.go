package history

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// searchLimit limits the search for a valid order of the operations on one user or queue.
const searchLimit = 20 * time.Second

// Action is the type of an Operation.
type Action string

const (
	Create Action = "create" // Value is the maximum length of the queue, or empty for a user
	Update Action = "update" // Value is the new maximum length of a queue, or the new rights of a user
	Remove Action = "delete"
	Read   Action = "read" // Value is the value in the response
)

// Operation is a single request about a user or a queue. Clients do not retry it, because that
// could apply it twice.
type Operation struct {
	Span
	Worker  int
	Name    string // with its type, for example "queue a"
	Action  Action
	Value   string
	Outcome Outcome
	Found   bool // reports whether the user or queue existed before
}

func (o *Operation) String() string {
	result := "unknown"
	if o.Outcome == OK {
		result = fmt.Sprintf("existed: %t", o.Found)
	}
	return fmt.Sprintf("%s(%s) -> %s", o.Action, o.Value, result)
}

// register is the state of a user or queue.
type register struct {
	exists bool
	value  string
}

// step applies an operation to a register and reports whether the response is correct.
func step(state, input, _ any) (bool, any) {
	s, o := state.(register), input.(*Operation)
	if o.Outcome == OK && o.Found != s.exists {
		return false, s
	}
	switch o.Action {
	case Create:
		if !s.exists {
			s = register{true, o.Value}
		}
	case Update:
		if s.exists {
			s.value = o.Value
		}
	case Remove:
		s = register{}
	case Read:
		if o.Outcome == OK && s.exists && s.value != o.Value {
			return false, s
		}
	}
	return true, s
}

// checkOperations searches for an order of the operations that explains all responses (I7). An
// operation with unknown outcome may come at any time after its start.
func (c *check) checkOperations() {
	byName := map[string][]*Operation{}
	for _, o := range c.h.records {
		if o.Outcome != Rejected {
			byName[o.Name] = append(byName[o.Name], o)
		}
	}
	for name, operations := range byName {
		switch porcupine.CheckOperationsTimeout(registerModel(), events(operations), searchLimit) {
		case porcupine.Illegal:
			c.add(NotLinearizable, "no order explains the responses about %s:%s", name, describeOperations(operations))
		case porcupine.Unknown:
			c.undecided = append(c.undecided, name)
		}
	}
}

func registerModel() porcupine.Model {
	return porcupine.Model{Init: func() any { return register{} }, Step: step}
}

func events(operations []*Operation) []porcupine.Operation {
	list := make([]porcupine.Operation, 0, len(operations))
	for _, o := range operations {
		if o.Outcome == Unknown && o.Action == Read {
			continue
		}
		end := o.End.UnixNano()
		if o.Outcome == Unknown {
			end = math.MaxInt64
		}
		list = append(list, porcupine.Operation{ClientId: o.Worker, Input: o, Call: o.Start.UnixNano(), Return: end})
	}
	return list
}

// describeOperations lists operations by their start.
func describeOperations(operations []*Operation) string {
	ordered := slices.SortedFunc(slices.Values(operations), func(a, b *Operation) int { return a.Start.Compare(b.Start) })
	var text strings.Builder
	begin := ordered[0].Start
	for _, o := range ordered {
		fmt.Fprintf(&text, "\n    %8.3f to %8.3f s %s", o.Start.Sub(begin).Seconds(), o.End.Sub(begin).Seconds(), o)
	}
	return text.String()
}
