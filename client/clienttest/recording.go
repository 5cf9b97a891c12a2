package clienttest

import (
	"slices"
	"sync"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// Action is a recorded signal, stop, cancel, ScheduleFor or UnscheduleFor.
type Action struct {
	Queue, Key, ID string // ID is that of the schedule, or of a Ref that does not come from ByKey
	Kind           string // "signal", "stop", "cancel", "schedule" or "unschedule"
	Name, Value    string // Name is a signal's. Value is the JSON of a signal, or of a schedule's payload.
	Reason         string // Only a stop has a reason.
	BeforeCommit   bool   // Only a stop has this option.
	Cron, TimeZone string // Only a schedule has these.
}

// Recording has what an App has done since Record. It is safe for concurrent use.
type Recording struct {
	t       testing.TB
	mu      sync.Mutex
	sends   []client.FollowUp
	actions []Action
}

// Record checks and records the sends and each Action of an App until the test ends.
// It needs no node and no outbox table. Go cannot see whether a transaction commits, so a call
// through the outbox is recorded immediately. Tests that share an App cannot be parallel.
func Record(t testing.TB, a *app.App) *Recording {
	r := &Recording{t: t}
	t.Cleanup(apphook.Record(a, recorder{r}))
	return r
}

// Sends returns the messages for job types and topics in their order. Keys remove no duplicates.
func (r *Recording) Sends() []client.FollowUp {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.sends)
}

// Actions returns the other writes in their order. A recorded UnscheduleFor reports false.
func (r *Recording) Actions() []Action {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.actions)
}

// Target is an *app.Job or an *app.Topic with the payload In.
type Target[In any] interface {
	Queue() string
	Message(In, ...app.SendOptions) (client.Message, error)
}

// SentTo returns the payloads that were sent to a job type or topic.
func SentTo[In any](r *Recording, target Target[In]) (payloads []In) {
	r.t.Helper()
	for _, sent := range r.Sends() {
		if sent.Queue != target.Queue() {
			continue
		}
		var in In
		if err := apphook.ReadPayload(sent.Message, &in); err != nil {
			r.t.Fatalf("clienttest: read a payload of %s: %v", sent.Queue, err)
		}
		payloads = append(payloads, in)
	}
	return payloads
}

// recorder keeps the methods of apphook.Recorder out of the API of Recording.
type recorder struct{ *Recording }

// AddSend implements apphook.Recorder.
func (r recorder) AddSend(queue string, message any) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sends = append(r.sends, client.FollowUp{Queue: queue, Message: message.(client.Message)})
	return messageID(len(r.sends))
}

// AddAction implements apphook.Recorder.
func (r recorder) AddAction(a apphook.Action) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.actions = append(r.actions, Action(a))
}
