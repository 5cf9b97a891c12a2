package fsm

import (
	"fmt"

	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// readyMessage reads an item under store.ReadyKey.
func (s *state) readyMessage(key, value []byte) jobstate.ReadyMessage {
	r, ok := jobstate.DecodeReady(key, value)
	if !ok {
		s.Corrupt(fmt.Errorf("ready message under %q is damaged", string(key)))
	}
	return r
}
