package wire

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/internal/input"
)

// NewMessage is the JSON of SendMessage.
type NewMessage struct {
	ActionRequest
	DirectFields
}

// MessageFields are what a client sets of a message.
type MessageFields struct {
	Body       string         `json:"MessageBody"`
	Attributes Attributes     `json:"MessageAttributes"`
	Delay      decode.Integer `json:"DelaySeconds"`
	Priority   decode.Integer `json:"Priority"`
	Group      *string        `json:"MessageGroupId"`
	Key        *string        `json:"MessageDeduplicationId"`
	Keep       decode.Integer `json:"KeepSeconds,case:strict"`
	IfExists   *string        `json:"IfExists,case:strict"`
}

// SendFields are the fields of a message that is sent once, unlike that of a schedule.
type SendFields struct {
	MessageFields
	ReadyAt *string `json:"ReadyAt,case:strict"`
	Set     *string `json:"Set,case:strict"`
}

// DirectFields are the fields of a message that is no follow-up job or child job.
type DirectFields struct {
	SendFields
	Continues        *string `json:"Continues,case:strict"`
	OverflowOwnQueue bool    `json:"OverflowOwnQueue,case:strict"`
}

// IfExistsNames are the values of IfExists, in the order of fsmpb.IfExists.
var IfExistsNames = []string{"", "ignore", "replace", "update", "once", "signal"}

// Size returns how many bytes count towards the limit.
func (m *MessageFields) Size() int { return len(m.Body) + m.Attributes.size() }

// Encode validates the message. prefix precedes field names in error messages. The state machine checks what depends on the
// settings of the queue.
func (m *MessageFields) Encode(prefix string) (*fsmpb.NewMessage, error) {
	if m.Body == "" {
		return nil, apierror.Invalid(prefix+"MessageBody", "be a string of at least 1 byte")
	}
	out := &fsmpb.NewMessage{}
	if m.Delay.Given { // otherwise the delay of the queue
		delay, err := m.Delay.Between(prefix+"DelaySeconds", 0, int64(limits.MaxDelay.Seconds()), 0)
		if err != nil {
			return nil, err
		}
		out.DelayS = new(uint32(delay))
	}
	if m.Priority.Given {
		priority, err := m.Priority.Between(prefix+"Priority", -limits.MaxPriority, limits.MaxPriority, 0)
		if err != nil {
			return nil, err
		}
		out.Priority = int32(priority)
	}
	if m.Group != nil {
		if out.Group = *m.Group; !input.IsLabel(out.Group, limits.MaxGroupBytes) {
			return nil, apierror.Invalid(prefix+"MessageGroupId", decode.LabelRule, limits.MaxGroupBytes)
		}
	}
	if m.Key != nil {
		if out.Key = *m.Key; !input.IsLabel(out.Key, limits.MaxKeyBytes) {
			return nil, apierror.Invalid(prefix+"MessageDeduplicationId", decode.LabelRule, limits.MaxKeyBytes)
		}
	}
	if m.Keep.Given { // otherwise keep_finished of the queue
		keep, err := m.Keep.Between(prefix+"KeepSeconds", 0, int64(limits.MaxKeep.Seconds()), 0)
		if err != nil {
			return nil, err
		}
		out.KeepS = new(uint32(keep))
	}
	if m.IfExists != nil {
		if out.IfExists = fsmpb.IfExists(slices.Index(IfExistsNames, *m.IfExists)); out.IfExists <= 0 {
			return nil, apierror.Invalid(prefix+"IfExists", "be ignore, replace, update, once or signal")
		}
		out.NeedsLevel_4 = out.IfExists > fsmpb.IfExists_UPDATE // the state machine checks it
	}
	var err error
	content := fsmpb.Content{Body: m.Body, Attributes: m.Attributes}
	if out.Content, err = content.MarshalVT(); err != nil { // decode has checked the UTF-8
		return nil, fmt.Errorf("encode message: %w", err)
	}
	return out, nil
}

// Outgoing has the messages of a request. The state machine knows only delays, so this node turns ReadyAt into one.
type Outgoing struct {
	IDs      []string // of batch entries or follow-up jobs
	Messages []*fsmpb.NewMessage
	readyAt  map[int]time.Time // by the index of the message
}

// Add validates a message. prefix precedes field names in error messages.
func (o *Outgoing) Add(in *SendFields, prefix string, clock Clock) error {
	m, err := in.Encode(prefix)
	if err != nil {
		return err
	}
	if in.Set != nil {
		if m.Set = *in.Set; !decode.IsQueueName(m.Set) {
			return apierror.Invalid(prefix+"Set", "be the name of a set, %s", decode.QueueNameRule)
		}
	}
	o.Messages = append(o.Messages, m)
	if in.ReadyAt == nil {
		return nil
	}
	at, err := time.Parse(time.RFC3339, *in.ReadyAt)
	switch {
	case err != nil:
		return apierror.Invalid(prefix+"ReadyAt", "be a time with its offset from UTC, such as 2026-12-25T10:00:00+01:00 or 2026-12-25T09:00:00Z")
	case in.Delay.Given:
		return apierror.Invalid(prefix+"ReadyAt", "not be given with DelaySeconds. Send one of them")
	case at.Sub(clock.Now()) > limits.MaxDelay:
		return apierror.Invalid(prefix+"ReadyAt", "be at most ten years from now")
	}
	if o.readyAt == nil {
		o.readyAt = map[int]time.Time{}
	}
	o.readyAt[len(o.Messages)-1] = at
	return nil
}

// AddDirect is Add for a direct send. The hash of a request leaves out Continues and
// OverflowOwnQueue, so a retry can add them.
func (o *Outgoing) AddDirect(in *DirectFields, prefix string, clock Clock) error {
	if err := o.Add(&in.SendFields, prefix, clock); err != nil {
		return err
	}
	added := o.Messages[len(o.Messages)-1]
	added.OverflowOwnQueue = in.OverflowOwnQueue
	if in.Continues == nil {
		return nil
	}
	if !decode.IsQueueName(*in.Continues) {
		return apierror.Invalid(prefix+"Continues", "be the name of a queue, %s", decode.QueueNameRule)
	}
	added.Continues = *in.Continues
	return nil
}

// Seal completes the messages and returns their idempotency key, or nil. The key covers the times and not the delays, because
// those are shorter in a retry.
func (o *Outgoing) Seal(given []string, action string, clock Clock) (*fsmpb.IdempotencyKey, error) {
	key, err := idempotencyKey(given, action, o.IDs, o.Messages)
	if err != nil || o.readyAt == nil {
		return key, err
	}
	now, times := clock.Now(), sha256.New()
	for i, m := range o.Messages {
		if at, ok := o.readyAt[i]; ok {
			m.DelayS = new(uint32((max(0, at.Sub(now)) + time.Second - 1) / time.Second)) // never early
			fmt.Fprintln(times, i, at.UnixMilli())
		}
	}
	if key != nil {
		times.Write(key.RequestHash)
		key.RequestHash = times.Sum(nil)
	}
	return key, nil
}

// CheckSize rejects messages that are too large together.
func CheckSize(size int) error {
	if size > limits.MaxMessageBytes {
		return &errcode.Error{Code: errcode.MessageTooLong, Detail: fmt.Sprintf(
			"MessageBody and MessageAttributes must be at most %d bytes in one request; these are %d.", limits.MaxMessageBytes, size)}
	}
	return nil
}

// SentMessage is the response to SendMessage.
type SentMessage struct {
	ID        string `json:"MessageId"`
	Status    string `json:"status"`
	Duplicate bool   `json:"Duplicate,omitzero"` // the ID is that of an earlier message with the same key
}

func SentMessageOf(m fsm.SentMessage) SentMessage {
	return SentMessage{ID: jobid.Format(m.Number), Status: "sent", Duplicate: m.Duplicate}
}

const (
	// IdempotencyHeader lets a client retry a request that would otherwise act twice.
	IdempotencyHeader = "Idempotency-Key"
	// ReplayedHeader marks the stored response to an earlier request.
	ReplayedHeader = "Idempotent-Replayed"
)

// idempotencyKey returns the key of a send, or nil if it has none. ids are those of batch entries.
func idempotencyKey(given []string, action string, ids []string, messages []*fsmpb.NewMessage) (*fsmpb.IdempotencyKey, error) {
	if len(given) == 0 {
		return nil, nil
	}
	key := given[0]
	for _, other := range given[1:] {
		if other != key {
			return nil, apierror.Invalid(IdempotencyHeader, "be given only once; send the request again with one of them")
		}
	}
	if !input.IsLabel(key, limits.MaxIdempotencyKeyBytes) {
		return nil, apierror.Invalid(IdempotencyHeader, decode.LabelRule+"; a random one such as a UUID is good", limits.MaxIdempotencyKeyBytes)
	}
	return &fsmpb.IdempotencyKey{Key: key, RequestHash: requestHash(action, ids, messages)}, nil
}

// requestHash distinguishes requests with the same key. It covers the stored content and what the
// response depends on: the Action and the IDs of the entries. It does not cover the JSON text,
// because encoders may change the order of fields. A missing delay has the same hash as 0.
func requestHash(action string, ids []string, messages []*fsmpb.NewMessage) []byte {
	h := sha256.New()
	AddToHash(h, []byte(action))
	for i, m := range messages {
		if ids != nil {
			AddToHash(h, []byte(ids[i]))
		}
		AddToHash(h, m.GetContent())
		AddToHash(h, binary.BigEndian.AppendUint32(nil, m.GetDelayS()))
		if m.GetGroup() != "" || m.GetKey() != "" || m.GetPriority() != 0 { // messages without them keep the hash that they always had
			group := strings.ReplaceAll(m.GetGroup(), " ", "\x00") // a space ends it
			AddToHash(h, fmt.Appendf(nil, "\x00%d %s %s", m.GetPriority(), group, m.GetKey()))
		}
		if m.KeepS != nil || m.GetSet() != "" { // likewise
			AddToHash(h, fmt.Appendf(nil, "\x01%t %d %s", m.KeepS != nil, m.GetKeepS(), m.GetSet()))
		}
		if m.GetIfExists() != 0 { // likewise
			AddToHash(h, []byte{2, byte(m.GetIfExists())})
		}
	}
	return h.Sum(nil)
}

// AddToHash adds a part and its length, so that different parts never have the same hash.
func AddToHash(h hash.Hash, part []byte) {
	h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(part))))
	h.Write(part)
}
