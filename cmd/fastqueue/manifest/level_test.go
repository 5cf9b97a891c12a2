package manifest

import (
	"testing"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestWorkflowOptionsNeedTheirLevel(t *testing.T) {
	const schedule = "queues: [{name: q}]\nschedules: [{name: s, queue: q, cron: '@daily', " +
		"message: {MessageBody: x, MessageDeduplicationId: k, IfExists: "
	for text, needed := range map[string]uint32{
		"queues: [{name: q, on_dead: b}, {name: b}]": fsm.WorkflowLevel,
		"queues: [{name: q, limiter: true}]":         fsm.LimiterLevel,
		schedule + "once}}]":                         fsm.WorkflowLevel,
		schedule + "signal}}]":                       fsm.WorkflowLevel,
		schedule + "ignore}}]":                       fsm.StepsLevel,
	} {
		for _, level := range []uint32{needed - 1, needed} {
			file, err := read(text)
			if err != nil {
				t.Fatal(err)
			}
			c := &cluster{can: []*fsmpb.Right{{Verb: fsmpb.Verb_MANAGE, Pattern: "*"}}}
			p := &planner{cluster: c, File: file, level: level}
			p.compare(queues)
			p.compare(schedules)
			if p.problems.TooOld != (level < needed) {
				t.Errorf("at level %d, TooOld is %t for %s", level, p.problems.TooOld, text)
			}
		}
	}
}
