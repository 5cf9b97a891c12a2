//go:build long

package fsm

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/internal/verify"
	"github.com/fastqueue/fastqueue/fsm/store"
)

func TestVerifyFindsDamageOfEveryRecord(t *testing.T) {
	s := newFullState(t)
	tables, timers := map[byte]bool{}, map[store.DueKind]bool{}
	for key, value := range s.records {
		if tables[key[0]] = true; key[0] == 'd' {
			timers[store.ParseDue([]byte(key)).Kind] = true
		}
		// Nothing but a timer refers to some records.
		isReleased := key[0] == 'F' && store.Number([]byte(key)) != 0 &&
			len(s.records[string(store.FamilyKey(store.LinkParent([]byte(key))))]) == 0
		if !isReleased && !strings.Contains("IQVabjly", key[:1]) && key != string(store.QueueKey("ordered")) && key != string(store.QueueKey("purged")) {
			s.finds("", records{key: nil})
		}
		isLeft := strings.HasPrefix(key, string(store.StepKey(s.fsm.state.queues["gone"].Rec.Id, 0, 0)[:9]))
		if !strings.Contains("de", key[:1]) && !isLeft { // these can have any value
			s.finds("", records{key: {0xff}})
		}
		s.finds("", records{key + "x": value})
		if len(key) > 2 {
			s.finds("", records{key[:2]: value})
		}
		if strings.Contains("DEHJKLNRTeghimrstvwx", key[:1]) {
			s.finds("of the deleted", records{key[:1] + "\x01" + key[2:]: value})
		}
	}
	if len(tables) != verify.TableCount() || len(timers) != len(verify.TimerPurposes) {
		t.Errorf("the state has only the tables %q and the timers %d", sortedKeys(tables), sortedKeys(timers))
	}
	s.finds("belongs to no table", records{"Z": {}})
	s.finds("the audit trail counts", records{string(store.AuditKey(2)): nil})
	checkState(t, s.fsm)
}
