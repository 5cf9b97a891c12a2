package job

import (
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestTaskShowsWhyItWasCancelled(t *testing.T) {
	got := viewOfTask(&fsmpb.Task{Error: &fsmpb.Error{Code: errcode.TargetNotFound, Queue: "gone"}}).Error
	if want := "The message was not moved, because there is no queue gone. Create it, or choose another one."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTaskShowsTheStateOfItsFilter(t *testing.T) {
	if got := viewOfTask(&fsmpb.Task{Create: &fsmpb.CreateTask{Filter: &fsmpb.MessageFilter{State: fsmpb.MessageState_READY.Enum()}}}); got.Filter.State != "ready" || got.Action != "delete" {
		t.Errorf("%+v", got)
	}
}
