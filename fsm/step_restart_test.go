package fsm

import (
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestContentOfRestartsCountsForTheLogEntry(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q\nsend q a b bytes=600000\nreceive q\nreceive q\n----")
	c := returnOf(s.receipts)
	c.Queue = "q"
	for _, r := range c.Returns {
		r.Restart = &fsmpb.Restart{Body: "again"}
	}
	restart := &fsmpb.Command{Principal: s.admin, Op: &fsmpb.Command_ReturnMessage{ReturnMessage: c}}
	got := s.apply(restart).GetReturn().Messages
	if got[0].Error != nil || got[1].Error.GetCode() != errcode.TooManyMoves {
		t.Errorf("got %v, want an error for only the second restart", got)
	}
	if again := s.apply(restart).GetReturn().Messages[1]; again.Error != nil {
		t.Errorf("the next log entry gives %v", again)
	}
}
