package job

import (
	"context"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// SignalledMessage is the response to SignalMessage and StopMessage.
type SignalledMessage struct {
	ID       string         `json:"MessageId"`
	Warnings []wire.Warning `json:"Warnings,omitempty"`
}

// SignalMessage sends a signal to a job.
func (h *Handlers) SignalMessage(ctx context.Context, r *api.Request) (any, error) {
	var in wire.SignalRequest
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	return h.proposeSignal(ctx, r, &in)
}

// StopMessage stops a job, or starts a task that stops those of a filter.
func (h *Handlers) StopMessage(ctx context.Context, r *api.Request) (any, error) {
	var in wire.StopRequest
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	switch task, err := in.StopTask(); {
	case err != nil:
		return nil, err
	case task != nil:
		return h.startTask(ctx, r, task)
	}
	return h.proposeSignal(ctx, r, &in)
}

// signalRequest is the JSON of a signal or a stop.
type signalRequest interface {
	Encode(idempotencyKeys []string) (*fsmpb.SignalMessage, error)
}

func (h *Handlers) proposeSignal(ctx context.Context, r *api.Request, in signalRequest) (any, error) {
	signal, err := in.Encode(r.HTTP.Header[wire.IdempotencyHeader])
	if err != nil {
		return nil, err
	}
	signal.Queue = r.Queue
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_SignalMessage{SignalMessage: signal}})
	if err != nil {
		return nil, wire.SignalError(signal, err)
	}
	if r.Replayed = result.GetReplayed() == fsmpb.Replayed_BY_IDEMPOTENCY_KEY; r.Replayed {
		h.Metrics.Replays.Inc()
	} else {
		h.Metrics.Signalled(signal)
	}
	return SignalledMessage{jobid.Format(result.GetSignalled()), wire.WarningsOf(result.GetWarnings(), 0)}, nil
}
