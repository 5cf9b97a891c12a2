package console

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// maxOutputReads is enough for all that a job keeps, and ends the reads of a job that keeps writing.
const maxOutputReads = limits.MaxOutputBytes/limits.MaxOutputWriteBytes + 2

// outputPart is text of a job, after a remark of the console. Either can be empty.
type outputPart struct{ Remark, Text string }

// shownOutput is the newest output of a job. Each live update of the page reads it again.
type shownOutput struct {
	Parts    []outputPart
	IsCut    bool
	Download string
}

// readOutput returns all output that the job has kept. The cluster checks the user's permissions.
func (m *message) readOutput() ([]outputPart, error) {
	var parts []outputPart
	attempt, position := uint32(1), uint64(0)
	for range maxOutputReads {
		peek := &fsmpb.PeekMessages{Queue: m.Queue.Name, Number: m.Number, OutputAfter: new(position)}
		found, err := m.Queue.page.read(&fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: peek}})
		if errcode.Has(err, errcode.MessageNotFound) { // the next update says that the job has left
			break
		} else if len(found.GetPeek().GetOutput()) == 0 {
			return parts, err
		}
		for _, c := range found.GetPeek().Output {
			var remarks []string
			if c.Attempt != attempt && len(parts) > 0 { // without a number, because only output counts on after a retry
				remarks = append(remarks, "new attempt")
			}
			if missing := c.End - uint64(len(c.Text)) - position; missing > 0 {
				remarks = append(remarks, count(missing, "byte")+" missing")
			}
			parts = append(parts, outputPart{strings.Join(remarks, ", "), string(c.Text)})
			attempt, position = c.Attempt, c.End
		}
	}
	return parts, nil
}

// newestOutput returns the last maxShownBytes of the job's output, or nil if it has none.
func (m *message) newestOutput() (*shownOutput, error) {
	if m.Queue == nil { // a search has found it in another queue, whose page shows its output
		return nil, nil
	}
	parts, err := m.readOutput()
	if len(parts) == 0 {
		return nil, err
	}
	out := &shownOutput{Parts: parts, Download: link("/body", "name", m.Queue.Name, "id", m.ID(), "part", "output")}
	room := maxShownBytes
	for i, part := range slices.Backward(parts) {
		if room -= len(part.Remark) + len(part.Text); room < 0 {
			parts[i] = outputPart{Text: strings.ToValidUTF8(part.Text[min(-room, len(part.Text)):], "")}
			out.Parts, out.IsCut = parts[i:], true
			break
		}
	}
	return out, err
}

// downloadOutput responds with all output that the job has kept.
func (m *message) downloadOutput() error {
	parts, err := m.readOutput()
	if err != nil {
		return err
	}
	var text []byte
	for _, part := range parts {
		if part.Remark != "" {
			text = fmt.Appendf(text, "\n[%s]\n", part.Remark)
		}
		text = append(text, part.Text...)
	}
	m.Queue.page.download(m.ID()+"-output.txt", text)
	return nil
}
