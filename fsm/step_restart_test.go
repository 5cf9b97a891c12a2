package fsm

import (
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestContentOfRestartsCountsForTheLogEntry(t *testing.T) {
	for level, want := range map[uint32]string{WorkflowLevel: "", MaxLevel: CodeTooManyMoves} {
		s := newScenarioAt(t, level)
		s.run("create-queue q\nsend q a b bytes=600000\nreceive q\nreceive q\n----")
		c := returnOf(s.receipts)
		c.Queue = "q"
		for _, r := range c.Returns {
			r.Restart = &fsmpb.Restart{Body: "again"}
		}
		restart := &fsmpb.Command{Principal: s.admin, Op: &fsmpb.Command_ReturnMessage{ReturnMessage: c}}
		got := s.apply(restart).GetReturn().Messages
		if got[0].Error != nil || got[1].Error.GetCode() != want {
			t.Errorf("level %d: got %v, want the code %q for only the second restart", level, got, want)
		}
		if again := s.apply(restart).GetReturn().Messages[1]; again.Error != nil {
			t.Errorf("level %d: the next log entry gives %v", level, again)
		}
	}
}
