package wire

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// MessageFilter has the conditions that a message must meet.
type MessageFilter struct {
	State       *string                    `json:"State"`
	Group       *string                    `json:"MessageGroupId"`
	Worker      *decode.FreeText           `json:"Worker"`
	Error       *decode.FreeText           `json:"Error"`
	Attributes  Attributes                 `json:"Attributes"`
	Text        *string                    `json:"Text"`
	MinAttempts decode.Integer             `json:"MinAttempts"`
	SentBefore  *string                    `json:"SentBefore"`
	SentAfter   *string                    `json:"SentAfter"`
	Set         *string                    `json:"Set"`
	WaitName    *string                    `json:"WaitName"`
	SinceBefore *string                    `json:"SinceBefore"`
	SinceAfter  *string                    `json:"SinceAfter"`
	MoreTexts   decode.BoundedList[string] `json:"MoreTexts"`
	Pattern     *string                    `json:"ErrorPattern"`
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom. It rejects unknown fields also in requests that ignore others, because a
// misspelled condition would select too many messages.
func (f *MessageFilter) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	type fields MessageFilter
	return json.UnmarshalDecode(d, (*fields)(f), decode.Strictly)
}

// AnyState is the condition of a filter that all messages match.
const AnyState = "any"

// openState is the condition that a job is not finished. Only in a search is that less than AnyState.
const openState = "open"

// messageStates are the values of State.
var messageStates = []string{"ready", "delayed", "leased", "dead", "done", "cancelled", "expired", "finished"}

// StateName returns a state as the API writes it.
func StateName(state fsmpb.MessageState) string { return strings.ToLower(state.String()) }

// encode validates the filter. An empty one is an error, because it is more often a mistake than a
// wish for all messages.
func (f *MessageFilter) encode() (*fsmpb.MessageFilter, error) {
	out := &fsmpb.MessageFilter{Attributes: f.Attributes, MoreTexts: f.MoreTexts}
	texts := []struct {
		name  string
		value *string
		into  *string
	}{
		{"MessageGroupId", f.Group, &out.Group}, {"Worker", (*string)(f.Worker), &out.Worker},
		{"Error", (*string)(f.Error), &out.Error}, {"Text", f.Text, &out.Text}, {"Set", f.Set, &out.Set},
		{"WaitName", f.WaitName, &out.WaitName}, {"ErrorPattern", f.Pattern, &out.ErrorPattern},
	}
	empty := f.State == nil && len(f.Attributes) == 0 && !f.MinAttempts.Given &&
		cmp.Or(f.SentBefore, f.SentAfter, f.SinceBefore, f.SinceAfter) == nil
	for _, t := range texts {
		if t.value == nil {
			continue
		}
		if err := decode.Required("Filter."+t.name, *t.value); err != nil {
			return nil, err
		}
		*t.into, empty = *t.value, false
	}
	if len(f.MoreTexts) > 0 && f.Text == nil || slices.Contains(f.MoreTexts, "") {
		return nil, apierror.Invalid("Filter.MoreTexts", "be given only with Text, and have no empty text")
	}
	if empty {
		return nil, apierror.Invalid("Filter", `have a condition: %s. {"State": "any"} selects all messages`, strings.Join(decode.FieldNames(reflect.TypeFor[MessageFilter]()), ", "))
	}
	if f.State != nil && *f.State != AnyState && *f.State != openState {
		if !slices.Contains(messageStates, *f.State) {
			return nil, apierror.Invalid("Filter.State", "be %s, %s or %s", strings.Join(messageStates, ", "), openState, AnyState)
		}
		out.State = fsmpb.MessageState(fsmpb.MessageState_value[strings.ToUpper(*f.State)]).Enum()
	}
	attempts, err := f.MinAttempts.Between("Filter.MinAttempts", 1, math.MaxInt32, 0)
	if err != nil {
		return nil, err
	}
	out.MinAttempts = uint32(attempts)
	var errs [4]error
	out.SentBeforeMs, errs[0] = timeOfFilter("SentBefore", f.SentBefore)
	out.SentAfterMs, errs[1] = timeOfFilter("SentAfter", f.SentAfter)
	out.SinceBeforeMs, errs[2] = timeOfFilter("SinceBefore", f.SinceBefore)
	out.SinceAfterMs, errs[3] = timeOfFilter("SinceAfter", f.SinceAfter)
	return out, cmp.Or(errs[:]...)
}

// timeOfFilter returns a time in ms, or 0 if it is not given.
func timeOfFilter(name string, text *string) (int64, error) {
	if text == nil {
		return 0, nil
	}
	at, err := time.Parse(time.RFC3339, *text)
	if err != nil {
		return 0, apierror.Invalid("Filter."+name, "be a time such as 2026-12-17T03:15:00Z")
	}
	return max(1, at.UnixMilli()), nil
}

// MaxTaskRate limits the messages in each second of a task.
const MaxTaskRate = 1_000_000

// selection has the fields with which ReturnMessage, StopMessage and DeleteMessage start a task for many messages.
type selection struct {
	Filter *MessageFilter `json:"Filter"`
	Rate   decode.Integer `json:"PerSecond"`
	Max    decode.Integer `json:"MaxNumberOfMessages"`
}

// Task returns the task that a request starts, or nil if it names one message instead.
func (in *selection) Task(name MessageName) (*fsmpb.CreateTask, error) {
	rate, err := in.Rate.Between("PerSecond", 0, MaxTaskRate, 0)
	if err != nil {
		return nil, err
	}
	most, err := in.Max.Between("MaxNumberOfMessages", 1, setting.Named("max_length").Max, 0)
	if err != nil {
		return nil, err
	}
	switch {
	case in.Filter == nil && (in.Rate.Given || in.Max.Given):
		return nil, apierror.Invalid("Filter", "be given, because a rate and a maximum are for requests that select many messages")
	case name.Group != "" && name == MessageName{Group: name.Group}:
		return nil, apierror.Invalid("MessageGroupId", "be part of Filter to select a group, or be given with MessageDeduplicationId")
	case in.Filter == nil && name == MessageName{}:
		return nil, apierror.Invalid("ReceiptHandle", "be given, or instead MessageId or MessageDeduplicationId, or Filter for many messages")
	case in.Filter == nil:
		return nil, nil
	case name != MessageName{}:
		return nil, apierror.Invalid("Filter", "not be given with ReceiptHandle, MessageId, MessageDeduplicationId or IfVersion. Use one of them")
	}
	filter, err := in.Filter.encode()
	if err != nil {
		return nil, err
	}
	if size := proto.Size(filter); size > limits.MaxTaskFilterBytes {
		return nil, apierror.Invalid("Filter", "have at most %d bytes; this one has %d", limits.MaxTaskFilterBytes, size)
	}
	return &fsmpb.CreateTask{Filter: filter, PerSecond: uint32(rate), Max: uint64(most)}, nil
}
