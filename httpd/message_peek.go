package httpd

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// defaultPeek is the number of messages in a response without MaxNumberOfMessages.
const defaultPeek = 100

// onePeek has the fields that read one message, and can wait for it.
type onePeek struct {
	ID      string  `json:"MessageId"`
	Key     string  `json:"MessageDeduplicationId"`
	Group   string  `json:"MessageGroupId"` // of the key, if keys belong to groups
	Ended   bool    `json:"Ended"`
	Wait    integer `json:"WaitTimeSeconds"`
	WaitFor string  `json:"WaitFor"`
}

func (in *onePeek) name() messageName {
	return messageName{MessageID: in.ID, Key: in.Key, Group: in.Group, Ended: in.Ended}
}

// single validates the request.
func (in *onePeek) single(queue string) (*fsmpb.Query, error) {
	if in.ID == "" && in.Key == "" && in.Group == "" {
		return nil, invalid("MessageId", "be given, or instead MessageDeduplicationId")
	}
	if err := in.name().check(func(name string) string { return name }); err != nil {
		return nil, err
	}
	q := &fsmpb.PeekMessages{Queue: queue, Key: in.Key, Group: in.Group, Ended: in.Ended, ForKey: in.WaitFor == "key"}
	q.Number, _ = fsm.ParseMessageID(in.ID)
	wait, err := in.Wait.between("WaitTimeSeconds", 0, int64(fsm.MaxWait.Seconds()), 0)
	switch {
	case in.WaitFor != "" && in.WaitFor != "end" && !q.ForKey:
		return nil, invalid("WaitFor", "be end (the default) or key")
	case q.ForKey && in.Key == "":
		return nil, invalid("WaitFor", "be key only with MessageDeduplicationId")
	}
	return &fsmpb.Query{WaitMs: wait * 1000, Op: &fsmpb.Query_PeekMessages{PeekMessages: q}}, err
}

// peekRequest is the JSON of PeekMessage.
type peekRequest struct {
	Action string `json:"Action"`
	onePeek
	Filter *messageFilter `json:"Filter"`
	Max    integer        `json:"MaxNumberOfMessages"`
	After  string         `json:"After"`
}

// query validates the request.
func (in *peekRequest) query(queue string) (*fsmpb.Query, error) {
	switch one := in.name(); {
	case one != messageName{} && in.Filter != nil:
		return nil, invalid("Filter", "not be given with MessageId, MessageDeduplicationId or MessageGroupId. Filter.MessageGroupId selects the messages of a group")
	case one != messageName{}:
		return in.single(queue)
	case in.Filter == nil:
		return nil, invalid("Filter", `be given, or the MessageId or MessageDeduplicationId of one message. {"State": "any"} selects all messages`)
	case in.Wait.given || in.WaitFor != "":
		return nil, invalid("WaitTimeSeconds", "be given only with the MessageId or MessageDeduplicationId of one message, and so must WaitFor")
	}
	page, err := in.page(queue)
	return &fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: page}}, err
}

// page validates a request with a filter.
func (in *peekRequest) page(queue string) (*fsmpb.PeekMessages, error) {
	q := &fsmpb.PeekMessages{Queue: queue}
	most, err := in.Max.between("MaxNumberOfMessages", 1, fsm.MaxReceive, defaultPeek)
	if err != nil {
		return nil, err
	}
	q.Limit = uint32(most)
	if q.Filter, err = in.Filter.encode(); err != nil || in.After == "" {
		return q, err
	}
	q.After = &fsmpb.PeekPosition{}
	position, err := base64.RawURLEncoding.DecodeString(in.After)
	if err != nil || proto.Unmarshal(position, q.After) != nil {
		return nil, invalid("After", "be the Next of an earlier response")
	}
	return q, nil
}

// peekResponse is the response to PeekMessage.
type peekResponse struct {
	Messages []peekedMessage `json:"Messages"`
	Next     string          `json:"Next,omitempty"`
}

// peekedMessage is a message that was read without a receive.
type peekedMessage struct {
	ID         string     `json:"MessageId"`
	Body       string     `json:"Body"`
	Attributes attributes `json:"Attributes"`
	State      string     `json:"State"`
	Since      timestamp  `json:"Since"`
	Until      *timestamp `json:"Until,omitempty"`
	Worker     string     `json:"Worker,omitempty"`
	Renewed    *timestamp `json:"Renewed,omitempty"`
	Sent       *timestamp `json:"Sent,omitempty"` // nil: it has died, and its content has left the dead-letter queue
	Attempts   uint32     `json:"Attempts"`
	Priority   int32      `json:"Priority"`
	Group      string     `json:"MessageGroupId,omitempty"`
	Key        string     `json:"MessageDeduplicationId,omitempty"`
	Failures   []failure  `json:"Failures"`
	Source     string     `json:"DeadLetterQueueSource,omitempty"`
	Topic      string     `json:"Topic,omitempty"` // from which it is a copy

	Keep     uint32     `json:"KeepSeconds,omitzero"`
	Set      string     `json:"Set,omitempty"`
	Progress string     `json:"Progress,omitempty"`
	Received *timestamp `json:"Received,omitempty"` // start of the last attempt of a finished job
	Finished *timestamp `json:"Finished,omitempty"`
	Result   string     `json:"Result,omitempty"`
	Queue    string     `json:"Queue,omitempty"` // where the job is now, if it has moved

	WaitsFor   string `json:"WaitsFor,omitempty"`   // ID of the leased job that it has replaced
	ReplacedBy string `json:"ReplacedBy,omitempty"` // ID of the job that has replaced it

	StepCount uint32       `json:"StepCount,omitzero"`
	Steps     []stepView   `json:"Steps,omitempty"` // only if the request names the job
	Waiting   *waitingView `json:"Waiting,omitzero"`
	Parent    *parentView  `json:"Parent,omitzero"`
}

// failure is a failed attempt.
type failure struct {
	Received timestamp  `json:"Received"`
	Failed   timestamp  `json:"Failed"`
	Until    *timestamp `json:"Until"`
	Worker   string     `json:"Worker"`
	Error    string     `json:"Error"`
}

func (s *Server) peekMessage(_ context.Context, r *request) (any, error) {
	var in peekRequest
	if err := decodeStrict(r.body, &in); err != nil {
		return nil, err
	}
	query, err := in.query(r.queue)
	if err == nil {
		err = s.beginPoll(r)
	}
	if err != nil {
		return nil, err
	}
	defer s.polls.release(r.caller.ID, 1)
	return s.peek(r.ctx, &r.caller, query, &r.held)
}

// peek runs a query for messages, and reserves the memory for its response.
func (s *Server) peek(ctx context.Context, by *auth.Caller, query *fsmpb.Query, held *heldMemory) (peekResponse, error) {
	if err := s.checkLevel(levelOfPeek(query.GetPeekMessages())); err != nil {
		return peekResponse{}, err
	}
	result, err := readWaiting(ctx, by, query)
	if err != nil {
		return peekResponse{}, err
	}
	return s.peeked(ctx, by, result.GetPeek(), held)
}

// peeked reserves the memory for a response with messages, and returns it.
func (s *Server) peeked(ctx context.Context, by *auth.Caller, found *fsmpb.PeekResult, held *heldMemory) (peekResponse, error) {
	text, memory := peekSize(found.GetMessages())
	if err := s.responses.reserve(ctx, by.ID, held, memory); err != nil {
		return peekResponse{}, err
	}
	held.text = text
	return peekResponseOf(found)
}

// readWaiting runs a query, which gets its wait time in addition to requestTime.
func readWaiting(ctx context.Context, by *auth.Caller, query *fsmpb.Query) (*fsmpb.QueryResult, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTime+time.Duration(query.WaitMs)*time.Millisecond)
	defer cancel()
	result, err := by.Read(ctx, query)
	if e, ok := errors.AsType[*fsm.Error](err); ok && e.Code == cluster.CodeNoLeaderToRead {
		e.Code = cluster.CodeNoLeader // stale reads are not possible here
	}
	return result, err
}

func peekResponseOf(found *fsmpb.PeekResult) (peekResponse, error) {
	out := peekResponse{Messages: make([]peekedMessage, 0, len(found.GetMessages()))}
	for _, m := range found.GetMessages() {
		one, err := peekedMessageOf(m)
		if err != nil {
			return out, err
		}
		out.Messages = append(out.Messages, one)
	}
	if found.GetNext() == nil {
		return out, nil
	}
	position, err := proto.Marshal(found.GetNext())
	out.Next = base64.RawURLEncoding.EncodeToString(position)
	return out, err
}

func peekedMessageOf(m *fsmpb.PeekedMessage) (peekedMessage, error) {
	content := &fsmpb.Content{}
	if err := proto.Unmarshal(m.GetMessage().GetContent(), content); err != nil {
		return peekedMessage{}, fmt.Errorf("decode message %s: %w", fsm.MessageID(m.GetNumber()), err)
	}
	var finished *timestamp
	if m.GetState() > fsmpb.MessageState_DEAD {
		finished = timestampOrNull(m.GetSinceMs())
	}
	return peekedMessage{
		ID: fsm.MessageID(m.GetNumber()), Body: content.GetBody(), Attributes: content.GetAttributes(),
		State: stateName(m.GetState()), Since: timestampOf(m.GetSinceMs()), Until: timestampOrNull(m.GetUntilMs()),
		Worker: m.GetWorker(), Renewed: timestampOrNull(m.GetRenewedMs()),
		Sent: timestampOrNull(m.GetMessage().GetSentMs()), Attempts: m.GetAttempts(),
		Priority: m.GetMessage().GetPriority(), Group: m.GetMessage().GetGroup(), Key: m.GetMessage().GetKey(), Failures: failuresOf(m.GetFailures()), Source: m.GetSource(),
		Keep: m.GetKeepS(), Set: m.GetMessage().GetSet(), Progress: m.GetProgress(), Received: timestampOrNull(m.GetReceivedMs()),
		Finished: finished, Result: m.GetResult(), Queue: m.GetQueue(),
		WaitsFor: idOrNothing(m.GetWaitsFor()), ReplacedBy: idOrNothing(m.GetReplacedBy()),
		StepCount: m.GetStepCount(), Steps: stepsOf(m.GetSteps()),
		Waiting: waitingOf(m.GetWaiting()), Parent: parentOf(m.GetMessage().GetParent()), Topic: m.GetMessage().GetTopic(),
	}, nil
}

// idOrNothing returns the ID of a message, or nothing for the number 0.
func idOrNothing(number uint64) string {
	if number == 0 {
		return ""
	}
	return fsm.MessageID(number)
}

func failuresOf(all []*fsmpb.Failure) []failure {
	out := make([]failure, 0, len(all))
	for _, f := range all {
		out = append(out, failure{
			Received: timestampOf(f.GetReceivedMs()), Failed: timestampOf(f.GetFailedMs()), Until: timestampOrNull(f.GetUntilMs()),
			Worker: f.GetWorker(), Error: f.GetError(),
		})
	}
	return out
}

// peekSize returns the maximum size of the JSON of messages, and of all memory for it.
func peekSize(messages []*fsmpb.PeekedMessage) (text, memory int64) {
	received := &fsmpb.ReceiveResult{}
	for _, m := range messages {
		received.Deliveries = append(received.Deliveries, &fsmpb.Delivery{
			Message: m.GetMessage(), Source: m.GetSource(), Failures: m.GetFailures(), Steps: m.GetSteps(),
		})
		if m.GetKeepS() > 0 || m.GetProgress() != "" || m.GetMessage().GetSet() != "" {
			text += escapedBytes(m.GetProgress()) + escapedBytes(m.GetResult()) + escapedBytes(m.GetWorker()) + 2*keepOverhead + maxResultBytes
			memory += int64(len(m.GetResult()))
		}
		if m.GetWaitsFor() != 0 || m.GetReplacedBy() != 0 || m.GetQueue() != "" {
			text += maxResultBytes
		}
		if parent := m.GetMessage().GetParent(); parent != nil || m.GetWaiting() != nil || m.GetStepCount() > 0 {
			text += escapedBytes(m.GetWaiting().GetName()) + int64(len(parent.GetQueue())) + maxResultBytes
		}
	}
	text += text / 4 // for the encoder, as in jsonSize
	contents, forContents := jsonSize(received, nil)
	return text + contents, text + memory + forContents
}
