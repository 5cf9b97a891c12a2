package httpd

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/internal/input"
)

// newMessage is the JSON of SendMessage.
type newMessage struct {
	actionRequest
	sendFields
}

// messageFields are what a client sets of a message.
type messageFields struct {
	Body       string     `json:"MessageBody"`
	Attributes attributes `json:"MessageAttributes"`
	Delay      integer    `json:"DelaySeconds"`
	Priority   integer    `json:"Priority"`
	Group      *string    `json:"MessageGroupId"`
	Key        *string    `json:"MessageDeduplicationId"`
	Keep       integer    `json:"KeepSeconds,case:strict"`
	IfExists   *string    `json:"IfExists,case:strict"`
}

// sendFields are the fields of a message that is sent once, unlike that of a schedule.
type sendFields struct {
	messageFields
	ReadyAt *string `json:"ReadyAt,case:strict"`
	Set     *string `json:"Set,case:strict"`
}

// ifExistsNames are the values of IfExists, in the order of fsmpb.IfExists.
var ifExistsNames = []string{"", "ignore", "replace", "update"}

// size returns how many bytes count towards the limit.
func (m *messageFields) size() int { return len(m.Body) + m.Attributes.size() }

// encode validates the message. prefix precedes field names in error messages. The state machine checks what depends on the
// settings of the queue.
func (m *messageFields) encode(prefix string) (*fsmpb.NewMessage, error) {
	if m.Body == "" {
		return nil, invalid(prefix+"MessageBody", "be a string of at least 1 byte")
	}
	out := &fsmpb.NewMessage{}
	if m.Delay.given { // otherwise the delay of the queue
		delay, err := m.Delay.between(prefix+"DelaySeconds", 0, int64(fsm.MaxDelay.Seconds()), 0)
		if err != nil {
			return nil, err
		}
		out.DelayS = new(uint32(delay))
	}
	if m.Priority.given {
		priority, err := m.Priority.between(prefix+"Priority", -fsm.MaxPriority, fsm.MaxPriority, 0)
		if err != nil {
			return nil, err
		}
		out.Priority = int32(priority)
	}
	if m.Group != nil {
		if out.Group = *m.Group; !input.IsLabel(out.Group, fsm.MaxGroupBytes) {
			return nil, invalid(prefix+"MessageGroupId", labelRule, fsm.MaxGroupBytes)
		}
	}
	if m.Key != nil {
		if out.Key = *m.Key; !input.IsLabel(out.Key, fsm.MaxKeyBytes) {
			return nil, invalid(prefix+"MessageDeduplicationId", labelRule, fsm.MaxKeyBytes)
		}
	}
	if m.Keep.given { // otherwise keep_finished of the queue
		keep, err := m.Keep.between(prefix+"KeepSeconds", 0, int64(fsm.MaxKeep.Seconds()), 0)
		if err != nil {
			return nil, err
		}
		out.KeepS = new(uint32(keep))
	}
	if m.IfExists != nil {
		if out.IfExists = fsmpb.IfExists(slices.Index(ifExistsNames, *m.IfExists)); out.IfExists <= 0 {
			return nil, invalid(prefix+"IfExists", "be ignore, replace or update")
		}
	}
	var err error
	content := fsmpb.Content{Body: m.Body, Attributes: m.Attributes}
	if out.Content, err = content.MarshalVT(); err != nil { // decode has checked the UTF-8
		return nil, fmt.Errorf("encode message: %w", err)
	}
	return out, nil
}

// outgoing has the messages of a request. The state machine knows only delays, so this node turns ReadyAt into one.
type outgoing struct {
	ids      []string // of batch entries or follow-up jobs
	messages []*fsmpb.NewMessage
	readyAt  map[int]time.Time // by the index of the message
}

// add validates a message. prefix precedes field names in error messages.
func (o *outgoing) add(in *sendFields, prefix string, clock Node) error {
	m, err := in.encode(prefix)
	if err != nil {
		return err
	}
	if in.Set != nil {
		if m.Set = *in.Set; !isQueueName(m.Set) {
			return invalid(prefix+"Set", "be the name of a set, %s", queueNameRule)
		}
	}
	o.messages = append(o.messages, m)
	if in.ReadyAt == nil {
		return nil
	}
	at, err := time.Parse(time.RFC3339, *in.ReadyAt)
	switch {
	case err != nil:
		return invalid(prefix+"ReadyAt", "be a time with its offset from UTC, such as 2026-12-25T10:00:00+01:00 or 2026-12-25T09:00:00Z")
	case in.Delay.given:
		return invalid(prefix+"ReadyAt", "not be given with DelaySeconds. Send one of them")
	case at.Sub(clock.Now()) > fsm.MaxDelay:
		return invalid(prefix+"ReadyAt", "be at most ten years from now")
	}
	if o.readyAt == nil {
		o.readyAt = map[int]time.Time{}
	}
	o.readyAt[len(o.messages)-1] = at
	return nil
}

// seal completes the messages and returns their idempotency key, or nil. The key covers the times and not the delays, because
// those are shorter in a retry.
func (o *outgoing) seal(given []string, action string, clock Node) (*fsmpb.IdempotencyKey, error) {
	key, err := idempotencyKey(given, action, o.ids, o.messages)
	if err != nil || o.readyAt == nil {
		return key, err
	}
	now, times := clock.Now(), sha256.New()
	for i, m := range o.messages {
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

// checkSize rejects messages that are too large together.
func checkSize(size int) error {
	if size > fsm.MaxMessageBytes {
		return &fsm.Error{Code: codeMessageTooLong, Detail: fmt.Sprintf(
			"MessageBody and MessageAttributes must be at most %d bytes in one request; these are %d.", fsm.MaxMessageBytes, size)}
	}
	return nil
}

// sentMessage is the response to SendMessage.
type sentMessage struct {
	ID        string `json:"MessageId"`
	Status    string `json:"status"`
	Duplicate bool   `json:"Duplicate,omitzero"` // the ID is that of an earlier message with the same key
}

func sentMessageOf(m fsm.SentMessage) sentMessage {
	return sentMessage{ID: fsm.MessageID(m.Number), Status: "sent", Duplicate: m.Duplicate}
}

func (s *Server) sendMessage(ctx context.Context, r *request) (any, error) {
	var in newMessage
	if err := r.decode(&in); err != nil {
		return nil, err
	}
	if err := checkSize(in.size()); err != nil {
		return nil, err
	}
	var one outgoing
	if err := one.add(&in.sendFields, "", s.node); err != nil {
		return nil, err
	}
	sent, err := s.send(ctx, r, &one)
	if err != nil {
		return nil, err
	}
	var out sentMessage
	for _, m := range fsm.SentMessages(sent, 1) {
		out, err = sentMessageOf(m), fsm.ErrorOf(m.Error)
	}
	return out, err
}

// send proposes messages as one command.
func (s *Server) send(ctx context.Context, r *request, o *outgoing) (*fsmpb.SendResult, error) {
	key, err := o.seal(r.http.Header[idempotencyHeader], r.action, s.node)
	if err != nil {
		return nil, err
	}
	result, err := r.caller.Propose(ctx, &fsmpb.Command{
		Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{
			Queue: r.queue, Messages: o.messages, IdempotencyKey: key,
		}},
	})
	if err != nil {
		return nil, err
	}
	sent := result.GetSend()
	if sent.GetError() == nil {
		if err := checkResults(int(sent.GetStored())+len(sent.GetExceptions()), len(o.messages)); err != nil {
			return nil, err
		}
	}
	if r.replayed = result.GetReplayed() == fsmpb.Replayed_BY_IDEMPOTENCY_KEY; r.replayed {
		s.metrics.replays.Inc()
	} else {
		s.metrics.sent.Add(float64(sent.GetStored()))
		for _, e := range sent.GetExceptions() {
			if e.Duplicate != 0 {
				s.metrics.duplicates.Inc()
			}
		}
	}
	return sent, nil
}

const (
	// idempotencyHeader lets a client retry a request that would otherwise act twice.
	idempotencyHeader = "Idempotency-Key"
	// replayedHeader marks the stored response to an earlier request.
	replayedHeader = "Idempotent-Replayed"
)

// idempotencyKey returns the key of a send, or nil if it has none. ids are those of batch entries.
func idempotencyKey(given []string, action string, ids []string, messages []*fsmpb.NewMessage) (*fsmpb.IdempotencyKey, error) {
	if len(given) == 0 {
		return nil, nil
	}
	key := given[0]
	for _, other := range given[1:] {
		if other != key {
			return nil, invalid(idempotencyHeader, "be given only once; send the request again with one of them")
		}
	}
	if !input.IsLabel(key, fsm.MaxIdempotencyKeyBytes) {
		return nil, invalid(idempotencyHeader, labelRule+"; a random one such as a UUID is good", fsm.MaxIdempotencyKeyBytes)
	}
	return &fsmpb.IdempotencyKey{Key: key, RequestHash: requestHash(action, ids, messages)}, nil
}

// requestHash distinguishes requests with the same key. It covers the stored content and what the
// response depends on: the Action and the IDs of the entries. It does not cover the JSON text,
// because encoders may change the order of fields. A missing delay has the same hash as 0.
func requestHash(action string, ids []string, messages []*fsmpb.NewMessage) []byte {
	h := sha256.New()
	addToHash(h, []byte(action))
	for i, m := range messages {
		if ids != nil {
			addToHash(h, []byte(ids[i]))
		}
		addToHash(h, m.GetContent())
		addToHash(h, binary.BigEndian.AppendUint32(nil, m.GetDelayS()))
		if m.GetGroup() != "" || m.GetKey() != "" || m.GetPriority() != 0 { // messages without them keep the hash that they always had
			group := strings.ReplaceAll(m.GetGroup(), " ", "\x00") // a space ends it
			addToHash(h, fmt.Appendf(nil, "\x00%d %s %s", m.GetPriority(), group, m.GetKey()))
		}
		if m.KeepS != nil || m.GetSet() != "" { // likewise
			addToHash(h, fmt.Appendf(nil, "\x01%t %d %s", m.KeepS != nil, m.GetKeepS(), m.GetSet()))
		}
		if m.GetIfExists() != 0 { // likewise
			addToHash(h, []byte{2, byte(m.GetIfExists())})
		}
	}
	return h.Sum(nil)
}

// addToHash adds a part and its length, so that different parts never have the same hash.
func addToHash(h hash.Hash, part []byte) {
	h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(part))))
	h.Write(part)
}
