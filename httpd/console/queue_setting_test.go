package console

import (
	"maps"
	"net/url"
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/setting"
)

// The form lacks some settings: a queue is paused with a button, two belong to FIFO queues, two are retired, and the others never change.
func TestEverySettingHasARow(t *testing.T) {
	switches := []string{"paused", "fifo", "deduplicate_content", "deduplicate_per_group", "topic", "delete_when_idle", "limiter",
		"edition", "workflow"}
	for _, s := range setting.All {
		hasRow := slices.ContainsFunc(settingRows, func(row settingRow) bool { return row.Name == s.Name })
		if hasRow == slices.Contains(switches, s.Name) {
			t.Errorf("%s has a row: %t", s.Name, hasRow)
		}
	}
}

func TestSavingSendsOnlyChangedSettings(t *testing.T) {
	q := &queue{QueueInfo: &fsmpb.QueueInfo{Name: "q", Settings: &fsmpb.QueueSettings{MaxLength: 10}}}
	p := &page{Queues: []*queue{q}, Queue: q, Query: url.Values{"name": {"q"}}, Form: url.Values{}}
	for _, s := range p.settingsOfForm() {
		p.Form.Set(s.Name, s.Value)
		p.Form.Set("was."+s.Name, s.Was)
		if s.Name == "max_finished" && s.Allowed != "" {
			t.Errorf("the default of max_finished is shown as %s", s.Value)
		}
	}
	p.Form.Set("max_attempts", "8")
	a := &action{page: p}
	if err := updateQueue(a); err != nil || !maps.Equal(a.calls[0].body, object{"max_attempts": int64(8)}) {
		t.Errorf("%+v, %v", a.calls, err)
	}
}
