package fsm

import (
	"fmt"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// attributesOf reads attributes=NAME:VALUE,... The value "long" stands for one that is too long to inherit.
func attributesOf(a arguments) (all []*fsmpb.Attribute) {
	for _, pair := range splitList(a.options["attributes"]) {
		name, value, _ := strings.Cut(pair, ":")
		if value == "long" {
			value = strings.Repeat("x", limits.MaxInheritedBytes+1)
		}
		all = append(all, textAttribute(name, value))
	}
	return all
}

// labelled prints the jobs that a search would read, with their attributes. It marks those that a
// scan has found instead of the index, and shows only the number of more than five.
func (s *scenario) labelled(queue string, a arguments) string {
	v := s.fsm.View()
	defer v.Close()
	q, filter := s.fsm.state.queues[queue].Rec, &fsmpb.MessageFilter{Group: a.options["group"], Attributes: attributesOf(a)}
	var lines []string
	scanned := 0
	v.ScanCandidates(q, filter, 0, func(number uint64, record []byte) bool {
		line := s.nameOf(number)
		for _, a := range codec.ContentOf(v.Message(q.Id, number).Content).Attributes {
			line += fmt.Sprintf(" %s=%.10s", a.Name, a.GetStringValue())
		}
		if record != nil {
			line, scanned = line+" (scanned)", scanned+1
		}
		lines = append(lines, line)
		return true
	})
	if len(lines) == 0 || len(lines) > 5 {
		return fmt.Sprintf("%d from the index, %d scanned\n", len(lines)-scanned, scanned)
	}
	return strings.Join(lines, "\n") + "\n"
}
