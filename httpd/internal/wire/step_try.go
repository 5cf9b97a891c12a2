package wire

import (
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// CountsTries reports whether a worker says that it counts the tries of steps.
func CountsTries(h http.Header) bool { return hasFeature(h, "tries") }

// WantsLevel reports whether a worker asks for the level of the cluster in its deliveries. Without it, a worker runs no steps.
func WantsLevel(h http.Header) bool { return hasFeature(h, "level") }

func hasFeature(h http.Header, name string) bool {
	for feature := range strings.SplitSeq(strings.Join(h["Fastqueue-Features"], ","), ",") {
		if strings.TrimSpace(feature) == name {
			return true
		}
	}
	return false
}

// NewTry is the counter that a worker stores before it runs a step.
type NewTry struct {
	Name  string          `json:"Name"`
	Count decode.Integer  `json:"Count"`
	Error decode.FreeText `json:"Error"`

	Cancelled bool           `json:"Cancelled"` // the handler has gone on without the step
	Attempts  decode.Integer `json:"Attempts"`  // the most tries that the step gets
	RollbackOptions
	replayTime
}

// encode validates the counter. prefix precedes field names in error messages.
func (in *NewTry) encode(prefix string) (*fsmpb.Try, error) {
	if err := checkStepName(prefix+"Name", in.Name); err != nil {
		return nil, err
	}
	if !in.Count.Given && in.Error == "" && in.RollbackOptions == (RollbackOptions{}) {
		return nil, apierror.Invalid(prefix+"Count", "be given: the number of this try, or 0 to remove the counter")
	}
	count, err := in.Count.Between(prefix+"Count", 0, math.MaxInt32, 0)
	if err != nil {
		return nil, err
	}
	attempts, err := in.Attempts.Between(prefix+"Attempts", 1, math.MaxInt64, 0)
	if err != nil {
		return nil, err
	}
	replayMs, err := in.encodeReplayMs(prefix)
	if err != nil {
		return nil, err
	}
	reason, err := in.Error.Within(prefix+"Error", limits.MaxErrorBytes)
	return &fsmpb.Try{
		Name: in.Name, Count: uint32(count), Error: reason, ReplayMs: replayMs, Cancelled: in.Cancelled,
		Attempts: uint32(min(attempts, math.MaxInt32)),
	}, err
}

// TryView is the JSON of a counter in a delivery.
type TryView struct {
	Name  string `json:"Name"`
	Count uint32 `json:"Count"`
	Error string `json:"Error,omitempty"`

	Cancelled bool `json:"Cancelled,omitzero"`
}

// TriesOf returns the counters of a delivery.
func TriesOf(d *fsmpb.Delivery) (out []TryView) {
	for _, t := range d.GetTries() {
		out = append(out, TryView{t.Name, t.Count, t.Error, t.Cancelled})
	}
	return out
}

// IsUncounted reports whether the counters of a delivery may be too low, because one of its
// current attempts has failed in a worker that counts no tries.
func IsUncounted(received *fsmpb.ReceiveResult, d *fsmpb.Delivery) bool {
	if received.Workflow == nil || d.Count <= 1 {
		return false
	}
	current := d.Failures[max(0, len(d.Failures)-int(d.Count-1)):]
	return slices.ContainsFunc(current, func(f *fsmpb.Failure) bool { return !f.Counted })
}
