package fsm

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// outputOf reads output=TEXT and offset=N. With fill=N, dots fill the text.
func (s *scenario) outputOf(a arguments) *fsmpb.Output {
	text, ok := a.options["output"]
	if !ok {
		return nil
	}
	text += strings.Repeat(".", max(0, int(s.number(a, "fill", 0))-len(text)))
	return &fsmpb.Output{Offset: s.number(a, "offset", 0), Text: []byte(text)}
}

// output prints the output of a job from after=N on. With wait=true, it says if the reader would wait.
func (s *scenario) output(queue, name string, a arguments) string {
	job, position := s.named([]string{name})[0], s.number(a, "after", 0)
	c := &fsmpb.PeekMessages{Queue: queue, Number: job.Number, Key: job.Key, Ended: job.Ended, OutputAfter: new(position)}
	query := &fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_PeekMessages{PeekMessages: c}}
	r, isOver := s.fsm.Query(query), true
	if a.options["wait"] == "true" {
		r, isOver = s.fsm.Look(query)
	}
	switch {
	case !isOver:
		return "waits\n"
	case r.Error != nil:
		return errorLine(r.Error)
	}
	var out strings.Builder
	for _, chunk := range r.GetPeek().Output {
		missing := chunk.End - uint64(len(chunk.Text)) - position
		fmt.Fprintf(&out, "attempt %d: %s%q to %d\n", chunk.Attempt, markIf(missing > 0, fmt.Sprintf("%d missing, ", missing)),
			strings.TrimRight(string(chunk.Text), "."), chunk.End)
		position = chunk.End
	}
	if m := r.GetPeek().Messages[0]; r.GetPeek().OutputEnded {
		fmt.Fprintf(&out, "ended as %s%s\n", strings.ToLower(m.State.String()), markIf(m.Queue != "", " in "+m.Queue))
	}
	return cmp.Or(out.String(), "nothing\n")
}
