package fsm

import (
	"fmt"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/query"
)

// pauseOf reads the option pause-queue or pause-group.
func (s *scenario) pauseOf(a arguments) *fsmpb.PauseRequest {
	for _, scope := range []string{"queue", "group"} {
		if seconds := s.seconds(a, "pause-"+scope); seconds != nil {
			return &fsmpb.PauseRequest{Group: scope == "group", Seconds: *seconds}
		}
	}
	return nil
}

func (s *scenario) pauses(queue string) string {
	v := s.fsm.View()
	defer v.Close()
	q := v.Queue(queue)
	return fmt.Sprintf("ready=%d demand=%d paused-groups=%d%s\n", q.Ready, query.Demand(q, false), q.PausedGroups, s.pauseMark(q.Pause))
}

func (s *scenario) pauseMark(p *fsmpb.JobPause) string {
	if p == nil {
		return ""
	}
	return fmt.Sprintf(" paused by %s for %s", s.messages[p.Job], s.until(p.UntilMs))
}
