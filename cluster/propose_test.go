package cluster

import (
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A leader of the previous release would ignore the condition, and return too many jobs.
func TestAQueryForAnErrorPatternNeedsItsLevel(t *testing.T) {
	filter := &fsmpb.MessageFilter{ErrorPattern: "order *: timeout"}
	for _, q := range []*fsmpb.Query{
		{Op: &fsmpb.Query_PeekMessages{PeekMessages: &fsmpb.PeekMessages{Filter: filter}}},
		{Op: &fsmpb.Query_SearchJobs{SearchJobs: &fsmpb.SearchJobs{Filter: filter}}},
	} {
		if _, err := new(Node).Read(t.Context(), q); !errcode.Has(err, errcode.UpgradeUnfinished) {
			t.Errorf("{%v} gives %v", q, err)
		}
	}
}
