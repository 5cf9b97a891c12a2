package httpd

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// messageReturn ends an attempt whose work is not done. By its ID, a message also returns from other states.
type messageReturn struct {
	messageName
	Error freeText `json:"Error"`
	Delay integer  `json:"DelaySeconds"`
	Dead  bool     `json:"Dead"`
	Queue string   `json:"Queue"` // moves the message

	Wait         *jobWait `json:"Wait"`
	FailedStep   *string  `json:"FailedStep"`   // name of the entry of which the job dies
	FailedSignal integer  `json:"FailedSignal"` // position of that entry if it is a signal, counted from 1
	NotBegun     bool     `json:"NotBegun"`     // the delivery does not count for a rate
}

// returnRequest is the JSON of ReturnMessage.
type returnRequest struct {
	Action string `json:"Action"`
	messageReturn
	selection
}

// returnedMessage is the response to ReturnMessage.
type returnedMessage struct {
	State string     `json:"State"`
	Until *timestamp `json:"Until,omitempty"` // end of the delay
	Queue string     `json:"Queue,omitempty"` // where the message is now, if it has moved
}

func returnedMessageOf(m *fsmpb.ReturnedMessage) returnedMessage {
	return returnedMessage{State: strings.ToLower(m.GetState().String()), Until: timestampOrNull(m.GetUntilMs()), Queue: m.GetQueue()}
}

func (s *Server) returnMessage(ctx context.Context, r *request) (any, error) {
	var in returnRequest
	if err := decodeStrict(r.body, &in); err != nil {
		return nil, err
	}
	if task, err := in.task(in.messageName); err != nil {
		return nil, err
	} else if task != nil {
		return s.startReturns(ctx, r, task, &in.messageReturn)
	}
	returned, err := s.returnNamed(ctx, r, []messageReturn{in.messageReturn}, func(_ int, name string) string { return name })
	if err != nil {
		return nil, err
	}
	if err := in.failure(returned[0].GetError()); err != nil {
		return nil, err
	}
	return returnedMessageOf(returned[0]), nil
}

type returnEntry struct {
	entry
	messageReturn
}

func (s *Server) returnMessageBatch(ctx context.Context, r *request) (any, error) {
	ids, entries, err := readBatch[returnEntry](s, r)
	if err != nil {
		return nil, err
	}
	returns := make([]messageReturn, len(entries))
	for i, e := range entries {
		returns[i] = e.messageReturn
	}
	returned, err := s.returnNamed(ctx, r, returns, entryField)
	if err != nil {
		return nil, err
	}
	var out batchResponse
	for i, m := range returned {
		now := returnedMessageOf(m)
		out.add(batchSuccess{ID: ids[i], State: now.State, Until: now.Until, Queue: now.Queue}, returns[i].failure(m.GetError()))
	}
	return out, nil
}

// returnNamed proposes all returns as one command. It returns a result for each of them. field
// returns the name of a field for error messages.
func (s *Server) returnNamed(ctx context.Context, r *request, returns []messageReturn, field func(i int, name string) string) ([]*fsmpb.ReturnedMessage, error) {
	names := make([]messageName, len(returns))
	command := &fsmpb.ReturnMessage{Queue: r.queue}
	errorBytes, children, childBytes := 0, 0, 0
	for i, m := range returns {
		one, err := m.encode(func(name string) string { return field(i, name) }, s.node)
		if err != nil {
			return nil, err
		}
		names[i], command.Returns = m.messageName, append(command.Returns, one)
		errorBytes, childBytes = errorBytes+len(one.Error), childBytes+m.Wait.size()
		if children += len(one.Wait.GetChildren()); children > fsm.MaxBatchEntries {
			return nil, invalid("Entries", "have at most %d children together", fsm.MaxBatchEntries)
		}
	}
	if err := checkSize(childBytes); err != nil {
		return nil, err
	}
	if errorBytes > fsm.MaxMessageBytes {
		return nil, invalid("Entries", "have at most %d bytes of Error together; these have %d", fsm.MaxMessageBytes, errorBytes)
	}
	receipts, err := s.named(ctx, names)
	if err != nil {
		return nil, err
	}
	for i, receipt := range receipts {
		command.Returns[i].Receipt = receipt
	}
	returned, err := proposeReturns(ctx, r, command, s.keyOfReturns(r, names))
	if err != nil {
		return nil, err
	}
	if !r.replayed {
		s.metrics.returnedMessages(command.Returns, returned)
	}
	return returned, nil
}

// returnKeyHeader makes the retry of a return safe. Returns must ignore idempotencyHeader, because
// programs may send the same value with returns that should each take effect.
const returnKeyHeader = "Return-Idempotency-Key"

// keyOfReturns returns the idempotency key of a request, or "" if it needs none. A receipt handle
// prevents a second effect by itself, but a return by ID or key acts on whatever state the job has.
func (s *Server) keyOfReturns(r *request, names []messageName) string {
	key := r.http.Header.Get(returnKeyHeader)
	byOperator := func(name messageName) bool { return name.Handle == "" }
	if key == "" || !slices.ContainsFunc(names, byOperator) || !s.node.HasLevel(fsm.ReturnKeyLevel) {
		return ""
	}
	return key
}

// keyOfCommand joins a client's key with the content of a command, because one request can need
// several commands.
func keyOfCommand(key string, command *fsmpb.ReturnMessage) *fsmpb.IdempotencyKey {
	encoded, _ := command.MarshalVT() // never fails
	h := sha256.New()
	addToHash(h, []byte(key))
	addToHash(h, encoded)
	sum := h.Sum(nil)
	return &fsmpb.IdempotencyKey{Key: "return\x00" + hex.EncodeToString(sum[:16]), RequestHash: sum[16:]}
}

// proposeReturns returns one result for each return of the command. One log entry moves a limited number
// of messages, so it proposes the others again.
func proposeReturns(ctx context.Context, r *request, command *fsmpb.ReturnMessage, key string) ([]*fsmpb.ReturnedMessage, error) {
	returned := make([]*fsmpb.ReturnedMessage, len(command.Returns))
	waits := func(i int) bool {
		return returned[i] == nil || returned[i].GetError().GetCode() == fsm.CodeTooManyMoves
	}
	for left := len(returned); left > 0; {
		next := &fsmpb.ReturnMessage{Queue: command.Queue}
		for i, one := range command.Returns {
			if waits(i) {
				next.Returns = append(next.Returns, one)
			}
		}
		if key != "" {
			next.IdempotencyKey = keyOfCommand(key, next)
		}
		result, err := r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: next}})
		if e, ok := errors.AsType[*fsm.Error](err); ok && left < len(returned) {
			e.Unknown = true // the others have returned
		}
		if err != nil {
			return nil, err
		}
		r.replayed = result.GetReplayed() == fsmpb.Replayed_BY_IDEMPOTENCY_KEY
		results := result.GetReturn().GetMessages()
		if err := checkResults(len(results), len(next.Returns)); err != nil {
			return nil, err
		}
		left = 0
		for i := range returned {
			if !waits(i) {
				continue
			}
			if returned[i], results = results[0], results[1:]; waits(i) {
				left++
			}
		}
	}
	return returned, nil
}

// encode validates the return. The receipt is added later.
func (m *messageReturn) encode(field func(name string) string, clock Node) (*fsmpb.MessageReturn, error) {
	if err := m.check(field); err != nil {
		return nil, err
	}
	if m.Error != "" && m.Handle == "" {
		return nil, invalid(field("Error"), "be given only with ReceiptHandle, because only the consumer of a message can fail an attempt")
	}
	return m.options(field, clock)
}

// options validates the fields that do not name the message.
func (m *messageReturn) options(field func(name string) string, clock Node) (*fsmpb.MessageReturn, error) {
	reason, err := m.Error.within(field("Error"), fsm.MaxErrorBytes)
	if err != nil {
		return nil, err
	}
	delay, err := m.Delay.between(field("DelaySeconds"), 0, int64(fsm.MaxDelay.Seconds()), 0)
	if err != nil {
		return nil, err
	}
	if m.Dead && m.Delay.given {
		return nil, invalid(field("DelaySeconds"), "not be given with Dead, because consumers do not receive dead messages")
	}
	if m.Queue != "" && m.Dead {
		return nil, invalid(field("Queue"), "not be given with Dead, because moved messages are ready")
	}
	if m.Queue != "" && !isQueueName(m.Queue) {
		return nil, invalid(field("Queue"), "be the name of a queue, %s", queueNameRule)
	}
	if m.NotBegun && (m.Handle == "" || m.Error != "" || m.Dead || m.Queue != "" || m.Wait != nil) {
		return nil, invalid(field("NotBegun"), "be given only with ReceiptHandle, and not with Error, Dead, Queue or Wait")
	}
	out := &fsmpb.MessageReturn{Error: reason, Dead: m.Dead, Queue: m.Queue, NotBegun: m.NotBegun}
	if m.Delay.given {
		out.DelayS = proto.Uint32(uint32(delay))
	}
	return out, m.addSteps(out, field, clock)
}

// failure returns the error in the result of the return, or nil.
func (m *messageReturn) failure(rejected *fsmpb.Error) error {
	if m.Wait != nil && len(m.Wait.Children) > 0 {
		return callError(fsm.ErrorOf(rejected))
	}
	return fsm.ErrorOf(rejected)
}
