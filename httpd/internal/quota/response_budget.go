package quota

import (
	"context"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/internal/quickjson"
)

const (
	// FreeResponseBytes need no memory from the budget, because every connection has a buffer of
	// this size.
	FreeResponseBytes = 4 << 10
	// SmallResponseBytes is the largest response that the kernel accepts at once, even if the
	// client does not read.
	SmallResponseBytes = 64 << 10
)

// ResponseBudget limits the memory for responses, because clients may read them slowly or not at
// all. Small responses have their own part, so unread large ones do not block them.
type ResponseBudget struct{ Small, Large *Quota }

func NewResponseBudget(bytes int64) *ResponseBudget {
	return &ResponseBudget{Small: New(bytes / 4), Large: New(bytes - bytes/4)}
}

// HeldMemory is the memory of one response. The zero value is none.
type HeldMemory struct {
	Holding
	Text int64 // maximum size of the JSON, if known before encoding
}

// Reserve takes n bytes for a response to a user. It waits for a moment if there is not enough.
func (b *ResponseBudget) Reserve(ctx context.Context, user uint64, h *HeldMemory, n int64) error {
	if n <= FreeResponseBytes {
		return nil
	}
	from := b.Large
	if n <= SmallResponseBytes {
		from = b.Small
	}
	n = min(n, from.MaxPerUser()) // a user can have only one that is larger
	if err := from.take(ctx, user, n); err != nil {
		return &errcode.Error{Code: cluster.CodeOverloaded, Cause: err, Detail: fmt.Sprintf(
			"This node has reached its memory limit for unread responses: %d MiB for all users, and %d MiB for one who is alone. Retry later or use another node.",
			from.Max>>20, from.MaxPerUser()>>20)}
	}
	h.Holding = Holding{from, user, n}
	return nil
}

// Maximum sizes of a received message and an attribute in JSON, without their content.
const (
	deliveryOverhead  = 380
	attributeOverhead = 48
	sourceOverhead    = 32 + limits.MaxQueueNameBytes
	KeepOverhead      = 40 + limits.MaxQueueNameBytes // of the time and the set
	labelOverhead     = 64                            // of a group and a key
	stepOverhead      = 256                           // of an entry
	tryOverhead       = 64
	childOverhead     = 40 // of an ID in a call
)

// MaxResultBytes is the maximum size of the result of a batch entry or a delete in JSON, without its
// ID or handle.
const MaxResultBytes = 256

// JSONSize returns the maximum size of the JSON of a receive that first deleted messages by their
// handles, and of all memory for it. It only looks at the encoded bytes, because decoding needs
// memory, too.
func JSONSize(received *fsmpb.ReceiveResult, deleted []string) (text, memory int64) {
	for _, handle := range deleted {
		text += EscapedBytes(handle) + MaxResultBytes
	}
	return withDeliveries(text, received, EscapedBytes[[]byte])
}

// FrameSize is JSONSize for a frame of the stream, in which an encoded Content takes up to contentBytes.
func FrameSize(received *fsmpb.ReceiveResult, contentBytes func([]byte) int64) (text, memory int64) {
	return withDeliveries(0, received, contentBytes)
}

func withDeliveries(text int64, received *fsmpb.ReceiveResult, contentBytes func([]byte) int64) (_, memory int64) {
	for _, d := range received.GetDeliveries() {
		content := d.GetMessage().GetContent()
		n := int64(len(content))
		text += contentBytes(content) + attributesOverhead(content) + deliveryOverhead
		if d.GetSource() != "" {
			text += sourceOverhead
		}
		if topic := d.GetMessage().GetTopic(); topic != "" {
			text += int64(len(`,"Topic":""`) + len(topic))
		}
		if d.GetKeepS() > 0 || d.GetMember() {
			text += KeepOverhead
		}
		if m := d.GetMessage(); m.GetGroup() != "" || m.GetKey() != "" {
			text += EscapedBytes(m.GetGroup()) + EscapedBytes(m.GetKey()) + labelOverhead
		}
		for _, f := range d.GetFailures() {
			text += EscapedBytes(f.GetWorker()) + EscapedBytes(f.GetError()) + MaxResultBytes
		}
		if d.GetRestarts() > 0 {
			text += int64(len(`,"Restarts":4294967295`))
		}
		if d.GetLast() {
			text += int64(len(`,"LastAttempt":true`))
		}
		for _, t := range d.GetTries() {
			text += EscapedBytes(t.Name) + EscapedBytes(t.Error) + tryOverhead
		}
		for _, e := range d.GetSteps() {
			text += StepSize(e)
			memory += int64(e.SizeVT()) + 2*stepOverhead // decoded, and as a wire.StepView
		}
		memory += n
	}
	text += text/4 + 1 // the encoder doubles its buffer if less is left at the end
	return text, memory + text
}

// StepSize returns the maximum size of an entry in JSON.
func StepSize(e *fsmpb.Step) (size int64) {
	for _, name := range e.OtherNames {
		size += EscapedBytes(name) + int64(len(`"",`))
	}
	return size + EscapedBytes(e.Name) + EscapedBytes(e.Value) + EscapedBytes(e.Error) + EscapedBytes(e.By) +
		int64(len(e.Queue)+len(e.SavedIn)+len(e.Children)*childOverhead+3*len(e.Hashes)) + stepOverhead
}

// attributesOverhead returns how much longer the attributes of an encoded Content are in JSON.
func attributesOverhead(content []byte) (n int64) {
	for len(content) > 0 {
		field, _, size := protowire.ConsumeField(content)
		if size < 0 {
			break // decoding it will fail
		}
		if field == 2 {
			n += attributeOverhead + int64(size)/3 // a third more for base64
		}
		if field == 5 {
			n += int64(len(`,"Planned":""`))
		}
		if field == 4 { // the value of an only child is shown twice, and a null is longer than its encoding
			n += MaxResultBytes + EscapedBytes(content[:size])
		}
		content = content[size:]
	}
	return n
}

// EscapedBytes returns the length of a text in a JSON string.
func EscapedBytes[T string | []byte](text T) int64 { return int64(quickjson.Escaped(text)) }
