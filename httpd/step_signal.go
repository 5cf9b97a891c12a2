package httpd

import (
	"context"
	"crypto/sha256"
	"errors"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// signalFields are the fields of a signal, in a request and on a stream.
type signalFields struct {
	ID    string `json:"MessageId"`
	Key   string `json:"MessageDeduplicationId"`
	Group string `json:"MessageGroupId"` // of the key, if keys belong to groups
	Name  string `json:"Name"`
	Value string `json:"Value"`
}

// encode validates the signal. given are the idempotency keys of the request.
func (in *signalFields) encode(given []string) (*fsmpb.SignalMessage, error) {
	if in.ID == "" && in.Key == "" {
		return nil, invalid("MessageId", "be given, or instead MessageDeduplicationId")
	}
	name := messageName{MessageID: in.ID, Key: in.Key, Group: in.Group}
	if err := name.check(func(name string) string { return name }); err != nil {
		return nil, err
	}
	if err := checkStepName("Name", in.Name); err != nil {
		return nil, err
	}
	if err := checkStepValue("Value", in.Value); err != nil {
		return nil, err
	}
	out := &fsmpb.SignalMessage{Job: &fsmpb.Receipt{Key: in.Key, Group: in.Group}, Name: in.Name, Value: in.Value}
	out.Job.Number, _ = fsm.ParseMessageID(in.ID)
	key, err := idempotencyKey(given, "SignalMessage", nil, nil)
	if key != nil {
		h := sha256.New()
		addToHash(h, key.RequestHash)
		for _, part := range []string{idOrNothing(out.Job.Number), in.Key, in.Group, in.Name, in.Value} {
			addToHash(h, []byte(part))
		}
		key.RequestHash, out.IdempotencyKey = h.Sum(nil), key
	}
	return out, err
}

// signalRequest is the JSON of SignalMessage.
type signalRequest struct {
	Action string `json:"Action"`
	signalFields
}

// signalledMessage is the response to SignalMessage.
type signalledMessage struct {
	ID string `json:"MessageId"`
}

func (s *Server) signalMessage(ctx context.Context, r *request) (any, error) {
	var in signalRequest
	if err := decodeStrict(r.body, &in); err != nil {
		return nil, err
	}
	signal, err := in.encode(r.http.Header[idempotencyHeader])
	if err != nil {
		return nil, err
	}
	signal.Queue = r.queue
	result, err := r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_SignalMessage{SignalMessage: signal}})
	if err != nil {
		return nil, signalError(err)
	}
	if r.replayed = result.GetReplayed() == fsmpb.Replayed_BY_IDEMPOTENCY_KEY; r.replayed {
		s.metrics.replays.Inc()
	} else {
		s.metrics.signals.Inc()
	}
	return signalledMessage{fsm.MessageID(result.GetSignalled())}, nil
}

// signalError gives a missing job its own sentence, because the usual ones suggest fields that a signal does not have.
func signalError(err error) error {
	if e, ok := errors.AsType[*fsm.Error](err); ok && e.PublicCode() == fsm.CodeMessageNotFound {
		e.Code = codeNoJobToSignal
	}
	return err
}

type streamSignal struct {
	writeFields
	signalFields
	IdempotencyKey *string `json:"IdempotencyKey"`
}

func (in *streamSignal) encode(_ *writes, o *fsmpb.Operation) (err error) {
	o.Signal, err = in.signalFields.encode(listOf(in.IdempotencyKey))
	return err
}
