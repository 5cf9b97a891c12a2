package pressure

import "github.com/fastqueue/fastqueue/fsm/fsmpb"

// No stage rejects a write for its live output, because the job must continue. Every stage but
// Normal removes the text and keeps its length, so that readers learn how much is missing.

// DropOutputOfCommand removes the text of all live output from a command.
func DropOutputOfCommand(c *fsmpb.Command) {
	dropText(c.GetDeleteMessage().GetOutput())
	for _, change := range c.GetChangeVisibility().GetChanges() {
		dropText(change.Output)
	}
	for _, r := range c.GetReturnMessage().GetReturns() {
		dropText(r.Output)
	}
}

// DropOutputOfPart removes the text of all live output from operations.
func DropOutputOfPart(p *fsmpb.Part) {
	for _, o := range p.Operations {
		dropText(o.Output)
		dropText(o.Change.GetOutput())
		dropText(o.Return.GetOutput())
	}
}

func dropText(o *fsmpb.Output) {
	if o != nil {
		o.Offset, o.Text = o.Offset+uint64(len(o.Text)), nil
	}
}
