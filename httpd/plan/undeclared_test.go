package plan

import (
	"strings"
	"testing"
)

// A queue with customer schedules is empty between their runs, and its deletion would delete them.
func TestAdviceForAnAbandonedQueueNamesItsCustomerSchedules(t *testing.T) {
	for _, schedules := range []int64{0, 3} {
		p := &planner{Declarations: &Declarations{Mode: Work}}
		p.abandon(&LiveQueue{Schedules: schedules}, nil)
		_, advice, _ := strings.Cut(p.Notes[0], "delete the queue when it is empty")
		if strings.Contains(advice, "customer schedules") != (schedules > 0) {
			t.Errorf("with %d customer schedules, the note is %q", schedules, p.Notes[0])
		}
	}
}
