package wire

import (
	"context"
	"encoding/base64"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
)

// defaultPeek is the number of messages in a response without MaxNumberOfMessages.
const defaultPeek = 100

// OnePeek has the fields that read one message, and can wait for it.
type OnePeek struct {
	ID      string         `json:"MessageId"`
	Key     string         `json:"MessageDeduplicationId"`
	Group   string         `json:"MessageGroupId"` // of the key, if keys belong to groups
	Ended   bool           `json:"Ended"`
	Wait    decode.Integer `json:"WaitTimeSeconds"`
	WaitFor string         `json:"WaitFor"`

	OutputAfter decode.Integer `json:"OutputAfter"`
}

func (in *OnePeek) name() MessageName {
	return MessageName{MessageID: in.ID, Key: in.Key, Group: in.Group, Ended: in.Ended}
}

// Single validates the request.
func (in *OnePeek) Single(queue string) (*fsmpb.Query, error) {
	if in.ID == "" && in.Key == "" && in.Group == "" {
		return nil, apierror.Invalid("MessageId", "be given, or instead MessageDeduplicationId")
	}
	if err := in.name().Check(func(name string) string { return name }); err != nil {
		return nil, err
	}
	q := &fsmpb.PeekMessages{Queue: queue, Key: in.Key, Group: in.Group, Ended: in.Ended, ForKey: in.WaitFor == "key"}
	q.Number, _ = jobid.Parse(in.ID)
	if in.OutputAfter.Given {
		after, err := in.OutputAfter.Between("OutputAfter", 0, limits.MaxOutputPosition, 0)
		if err != nil {
			return nil, err
		}
		q.OutputAfter = new(uint64(after))
	}
	wait, err := in.Wait.Between("WaitTimeSeconds", 0, int64(limits.MaxWait.Seconds()), 0)
	switch {
	case in.WaitFor != "" && in.WaitFor != "end" && !q.ForKey:
		return nil, apierror.Invalid("WaitFor", "be end (the default) or key")
	case q.ForKey && in.Key == "":
		return nil, apierror.Invalid("WaitFor", "be key only with MessageDeduplicationId")
	}
	return &fsmpb.Query{WaitMs: wait * 1000, Op: &fsmpb.Query_PeekMessages{PeekMessages: q}}, err
}

// PeekRequest is the JSON of PeekMessage.
type PeekRequest struct {
	Action string `json:"Action"`
	OnePeek
	Filter *MessageFilter `json:"Filter"`
	Max    decode.Integer `json:"MaxNumberOfMessages"`
	After  string         `json:"After"`

	Explain bool `json:"Explain"`
}

// Query validates the request.
func (in *PeekRequest) Query(queue string) (*fsmpb.Query, error) {
	switch one := in.name(); {
	case one != MessageName{} && in.Filter != nil:
		return nil, apierror.Invalid("Filter", "not be given with MessageId, MessageDeduplicationId or MessageGroupId. Filter.MessageGroupId selects the messages of a group")
	case in.Explain && (one == MessageName{} || in.Wait.Given):
		return nil, apierror.Invalid("Explain", "be given only with the MessageId or MessageDeduplicationId of one message, and not with WaitTimeSeconds")
	case in.OutputAfter.Given && (one == MessageName{} || in.Explain):
		return nil, apierror.Invalid("OutputAfter", "be given only with the MessageId or MessageDeduplicationId of one job, and not with Explain")
	case one != MessageName{}:
		query, err := in.Single(queue)
		if err == nil {
			query.GetPeekMessages().Explain = in.Explain
		}
		return query, err
	case in.Filter == nil:
		return nil, apierror.Invalid("Filter", `be given, or the MessageId or MessageDeduplicationId of one message. {"State": "any"} selects all messages`)
	case in.Wait.Given || in.WaitFor != "":
		return nil, apierror.Invalid("WaitTimeSeconds", "be given only with the MessageId or MessageDeduplicationId of one message, and so must WaitFor")
	}
	page, err := in.page(queue)
	return &fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: page}}, err
}

// page validates a request with a filter.
func (in *PeekRequest) page(queue string) (*fsmpb.PeekMessages, error) {
	q := &fsmpb.PeekMessages{Queue: queue}
	most, err := in.Max.Between("MaxNumberOfMessages", 1, limits.MaxReceive, defaultPeek)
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
		return nil, apierror.Invalid("After", "be the Next of an earlier response")
	}
	return q, nil
}

// PeekResponse is the response to PeekMessage.
type PeekResponse struct {
	Messages []PeekedMessage `json:"Messages"`
	Next     string          `json:"Next,omitempty"`
}

// PeekedMessage is a message that was read without a receive.
type PeekedMessage struct {
	ID         string     `json:"MessageId"`
	Body       string     `json:"Body"`
	Attributes Attributes `json:"Attributes"`
	State      string     `json:"State"`
	Version    string     `json:"Version,omitempty"`
	Since      Timestamp  `json:"Since"`
	Until      *Timestamp `json:"Until,omitempty"`
	Worker     string     `json:"Worker,omitempty"`
	Renewed    *Timestamp `json:"Renewed,omitempty"`
	Sent       *Timestamp `json:"Sent,omitempty"` // nil: it has died, and its content has left the dead-letter queue
	Attempts   uint32     `json:"Attempts"`
	Priority   int32      `json:"Priority"`
	Group      string     `json:"MessageGroupId,omitempty"`
	Key        string     `json:"MessageDeduplicationId,omitempty"`
	Failures   []Failure  `json:"Failures"`
	Source     string     `json:"DeadLetterQueueSource,omitempty"`
	Topic      string     `json:"Topic,omitempty"` // from which it is a copy
	Planned    string     `json:"Planned,omitempty"`

	Keep     uint32     `json:"KeepSeconds,omitzero"`
	Set      string     `json:"Set,omitempty"`
	Progress string     `json:"Progress,omitempty"`
	Received *Timestamp `json:"Received,omitempty"` // start of the last attempt of a finished job
	Finished *Timestamp `json:"Finished,omitempty"`
	Result   string     `json:"Result,omitempty"`
	Queue    string     `json:"Queue,omitempty"` // where the job is now, if it has moved

	WaitsFor   string `json:"WaitsFor,omitempty"`   // ID of the leased job that it has replaced
	ReplacedBy string `json:"ReplacedBy,omitempty"` // ID of the job that has replaced it

	StepCount uint32       `json:"StepCount,omitzero"`
	Steps     []StepView   `json:"Steps,omitempty"` // only if the request names the job
	Waiting   *WaitingView `json:"Waiting,omitzero"`
	Parent    *ParentView  `json:"Parent,omitzero"`
	Stop      *StopView    `json:"Stop,omitzero"`
	Restarts  uint32       `json:"Restarts,omitzero"`

	Rollback    *RollbackView    `json:"Rollback,omitzero"`
	Compensates *CompensatedView `json:"Compensates,omitzero"`

	Why *Why `json:"Why,omitzero"` // only with Explain
}

// Why says why a job waits.
type Why struct {
	Cause   string     `json:"Cause"`
	Blocked bool       `json:"Blocked"` // more workers would not help
	Detail  string     `json:"Detail"`
	Until   *Timestamp `json:"Until,omitempty"`
	ID      string     `json:"MessageId,omitempty"` // of the job in its way
	Queue   string     `json:"Queue,omitempty"`     // another queue that occupies its workers, is full, is its limiter, or has the job in its way
	Limit   string     `json:"Limit,omitempty"`     // which limit of the limiter is reached
}

// Failure is a failed attempt.
type Failure struct {
	Received Timestamp  `json:"Received"`
	Failed   Timestamp  `json:"Failed"`
	Until    *Timestamp `json:"Until"`
	Worker   string     `json:"Worker"`
	Error    string     `json:"Error"`
}

// Peeked reserves the memory for a response with messages, and returns it.
func Peeked(ctx context.Context, budget *quota.ResponseBudget, user uint64, found *fsmpb.PeekResult, held *quota.HeldMemory) (PeekResponse, error) {
	text, memory := PeekSize(found.GetMessages())
	if err := budget.Reserve(ctx, user, held, memory); err != nil {
		return PeekResponse{}, err
	}
	held.Text = text
	return PeekResponseOf(found)
}

func PeekResponseOf(found *fsmpb.PeekResult) (PeekResponse, error) {
	out := PeekResponse{Messages: make([]PeekedMessage, 0, len(found.GetMessages()))}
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

func peekedMessageOf(m *fsmpb.PeekedMessage) (PeekedMessage, error) {
	content := &fsmpb.Content{}
	if err := proto.Unmarshal(m.GetMessage().GetContent(), content); err != nil {
		return PeekedMessage{}, fmt.Errorf("decode message %s: %w", jobid.Format(m.GetNumber()), err)
	}
	var finished *Timestamp
	if m.GetState() > fsmpb.MessageState_DEAD {
		finished = TimestampOrNull(m.GetSinceMs())
	}
	return PeekedMessage{
		ID: jobid.Format(m.GetNumber()), Body: content.GetBody(), Attributes: content.GetAttributes(),
		State: StateName(m.GetState()), Since: TimestampOf(m.GetSinceMs()), Until: TimestampOrNull(m.GetUntilMs()),
		Version: m.GetVersion(), Worker: m.GetWorker(), Renewed: TimestampOrNull(m.GetRenewedMs()),
		Sent: TimestampOrNull(m.GetMessage().GetSentMs()), Attempts: m.GetAttempts(),
		Priority: m.GetMessage().GetPriority(), Group: m.GetMessage().GetGroup(), Key: m.GetMessage().GetKey(), Failures: FailuresOf(m.GetFailures()), Source: m.GetSource(),
		Keep: m.GetKeepS(), Set: m.GetMessage().GetSet(), Progress: m.GetProgress(), Received: TimestampOrNull(m.GetReceivedMs()),
		Finished: finished, Result: m.GetResult(), Queue: m.GetQueue(),
		WaitsFor: idOrNothing(m.GetWaitsFor()), ReplacedBy: idOrNothing(m.GetReplacedBy()),
		StepCount: m.GetStepCount(), Steps: StepsOf(m.GetSteps()), Stop: stopOf(m.GetStop()), Restarts: m.GetRestarts(),
		Waiting: waitingOf(m.GetWaiting()), Parent: parentOf(m.GetMessage().GetParent()), Topic: m.GetMessage().GetTopic(),
		Rollback: rollbackOf(m.GetRollback()), Compensates: CompensatedOf(content.GetCompensates()), Planned: content.GetPlanned(),
	}, nil
}

// idOrNothing returns the ID of a message, or nothing for the number 0.
func idOrNothing(number uint64) string {
	if number == 0 {
		return ""
	}
	return jobid.Format(number)
}

func FailuresOf(all []*fsmpb.Failure) []Failure {
	out := make([]Failure, 0, len(all))
	for _, f := range all {
		out = append(out, Failure{
			Received: TimestampOf(f.GetReceivedMs()), Failed: TimestampOf(f.GetFailedMs()), Until: TimestampOrNull(f.GetUntilMs()),
			Worker: f.GetWorker(), Error: f.GetError(),
		})
	}
	return out
}

// PeekSize returns the maximum size of the JSON of messages, and of all memory for it.
func PeekSize(messages []*fsmpb.PeekedMessage) (text, memory int64) {
	received := &fsmpb.ReceiveResult{}
	for _, m := range messages {
		received.Deliveries = append(received.Deliveries, &fsmpb.Delivery{
			Message: m.GetMessage(), Source: m.GetSource(), Failures: m.GetFailures(), Steps: m.GetSteps(),
		})
		text += int64(len(`"Version":"",`) + len(m.GetVersion()))
		if m.GetKeepS() > 0 || m.GetProgress() != "" || m.GetMessage().GetSet() != "" {
			text += quota.EscapedBytes(m.GetProgress()) + quota.EscapedBytes(m.GetResult()) + quota.EscapedBytes(m.GetWorker()) + 2*quota.KeepOverhead + quota.MaxResultBytes
			memory += int64(len(m.GetResult()))
		}
		if m.GetWaitsFor() != 0 || m.GetReplacedBy() != 0 || m.GetQueue() != "" {
			text += quota.MaxResultBytes
		}
		if stop := m.GetStop(); stop != nil || m.GetRestarts() > 0 {
			text += quota.EscapedBytes(stop.GetReason()+stop.GetBy()) + quota.MaxResultBytes
		}
		if rollback := m.GetRollback(); rollback != nil {
			text += quota.EscapedBytes(rollback.Commit) + quota.MaxResultBytes
		}
		for _, name := range m.GetWaiting().GetOtherNames() {
			text += quota.EscapedBytes(name) + int64(len(`"",`))
		}
		if parent := m.GetMessage().GetParent(); parent != nil || m.GetWaiting() != nil || m.GetStepCount() > 0 {
			text += quota.EscapedBytes(m.GetWaiting().GetName()) + quota.EscapedBytes(parent.GetQueue()+parent.GetCall()) + quota.MaxResultBytes
		}
	}
	text += text / 4 // for the encoder, as in quota.JSONSize
	contents, forContents := quota.JSONSize(received, nil)
	return text + contents, text + memory + forContents
}
