package httpd

import (
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// sendFields are the fields of a message that is sent once, unlike that of a schedule.
type sendFields struct {
	messageFields
	ReadyAt *string `json:"ReadyAt,case:strict"`
	Set     *string `json:"Set,case:strict"`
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
