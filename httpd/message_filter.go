package httpd

import (
	"errors"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// messageFilter has the conditions that a message must meet.
type messageFilter struct {
	State       *string    `json:"State"`
	Group       *string    `json:"MessageGroupId"`
	Worker      *freeText  `json:"Worker"`
	Error       *freeText  `json:"Error"`
	Attributes  attributes `json:"Attributes"`
	Text        *string    `json:"Text"`
	MinAttempts integer    `json:"MinAttempts"`
	SentBefore  *string    `json:"SentBefore"`
	SentAfter   *string    `json:"SentAfter"`
	Set         *string    `json:"Set"`
	WaitName    *string    `json:"WaitName"`
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom. It rejects unknown fields also in requests that ignore others, because a
// misspelled condition would select too many messages.
func (f *messageFilter) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	type fields messageFilter
	return json.UnmarshalDecode(d, (*fields)(f), strictly)
}

// anyState is the condition of a filter that all messages match.
const anyState = "any"

// messageStates are the values of State.
var messageStates = []string{"ready", "delayed", "leased", "dead", "done", "cancelled", "expired", "finished"}

// stateName returns a state as the API writes it.
func stateName(state fsmpb.MessageState) string { return strings.ToLower(state.String()) }

// levelOfPeek returns the level from which every leader knows all fields of a query. An older one would ignore them.
func levelOfPeek(q *fsmpb.PeekMessages) uint32 {
	switch f := q.GetFilter(); {
	case q.GetEnded(), f.GetSentAfterMs() != 0, f.GetWaitName() != "":
		return fsm.JobsLevel
	case f.GetSet() != "", f.GetState() > fsmpb.MessageState_DEAD:
		return fsm.ResultsLevel
	}
	return 0
}

// checkLevel rejects a request that needs a higher level than that of the cluster.
func (s *Server) checkLevel(level uint32) error {
	switch {
	case s.node.HasLevel(level):
		return nil
	case len(s.node.Ready()) > 0: // a node that is catching up does not know the level
		return &fsm.Error{Code: cluster.CodeNoLeader, Cause: errors.New("this node is not ready")}
	}
	return &fsm.Error{Code: fsm.CodeUpgradeUnfinished}
}

// encode validates the filter. An empty one is an error, because it is more often a mistake than a
// wish for all messages.
func (f *messageFilter) encode() (*fsmpb.MessageFilter, error) {
	out := &fsmpb.MessageFilter{Attributes: f.Attributes}
	texts := []struct {
		name  string
		value *string
		into  *string
	}{
		{"MessageGroupId", f.Group, &out.Group}, {"Worker", (*string)(f.Worker), &out.Worker},
		{"Error", (*string)(f.Error), &out.Error}, {"Text", f.Text, &out.Text}, {"Set", f.Set, &out.Set},
		{"WaitName", f.WaitName, &out.WaitName},
	}
	empty := f.State == nil && len(f.Attributes) == 0 && !f.MinAttempts.given && f.SentBefore == nil && f.SentAfter == nil
	for _, t := range texts {
		if t.value == nil {
			continue
		}
		if err := required("Filter."+t.name, *t.value); err != nil {
			return nil, err
		}
		*t.into, empty = *t.value, false
	}
	if empty {
		return nil, invalid("Filter", `have a condition: %s. {"State": "any"} selects all messages`, strings.Join(fieldNames(reflect.TypeFor[messageFilter]()), ", "))
	}
	if f.State != nil && *f.State != anyState {
		if !slices.Contains(messageStates, *f.State) {
			return nil, invalid("Filter.State", "be %s or %s", strings.Join(messageStates, ", "), anyState)
		}
		out.State = fsmpb.MessageState(fsmpb.MessageState_value[strings.ToUpper(*f.State)]).Enum()
	}
	attempts, err := f.MinAttempts.between("Filter.MinAttempts", 1, math.MaxInt32, 0)
	if err != nil {
		return nil, err
	}
	out.MinAttempts = uint32(attempts)
	if out.SentBeforeMs, err = timeOfFilter("SentBefore", f.SentBefore); err != nil {
		return nil, err
	}
	out.SentAfterMs, err = timeOfFilter("SentAfter", f.SentAfter)
	return out, err
}

// timeOfFilter returns a time in ms, or 0 if it is not given.
func timeOfFilter(name string, text *string) (int64, error) {
	if text == nil {
		return 0, nil
	}
	at, err := time.Parse(time.RFC3339, *text)
	if err != nil {
		return 0, invalid("Filter."+name, "be a time such as 2026-12-17T03:15:00Z")
	}
	return max(1, at.UnixMilli()), nil
}
