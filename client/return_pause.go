package client

import (
	"fmt"
	"time"
)

// PauseScope says which jobs a Pause holds back.
type PauseScope string

// The scopes of a Pause.
const (
	ScopeQueue PauseScope = "queue"
	ScopeGroup PauseScope = "group" // of the job that asks for the pause
)

// Pause stops deliveries to all consumers, for example after a 429. The zero value means none.
type Pause struct {
	Scope PauseScope
	For   time.Duration // in whole seconds. The cluster shortens it to a day
}

func (e entry) withPause(p Pause) entry {
	if p == (Pause{}) {
		return e
	}
	const year = 365 * 24 * time.Hour // the cluster rejects much more, instead of shortening it
	return fmt.Appendf(e, `,"Pause":{"Scope":%q,"Seconds":%d}`, p.Scope, seconds(min(max(p.For, 0), year)))
}
