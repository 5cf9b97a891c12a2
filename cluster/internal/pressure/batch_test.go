package pressure

import (
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestInterruptionsKeepTheirJobs(t *testing.T) {
	rest := &fsmpb.DeleteResult{Errors: []*fsmpb.Error{{}, {}, {}}, Interrupt: []uint32{0, 2}}
	whole := Rejections{true, false, false, true, false}.Result(&fsmpb.Result{Value: &fsmpb.Result_ChangeVisibility{ChangeVisibility: rest}})
	if got := whole.GetChangeVisibility().GetInterrupt(); !slices.Equal(got, []uint32{1, 4}) {
		t.Errorf("the positions are %v, want 1 and 4", got)
	}
}
