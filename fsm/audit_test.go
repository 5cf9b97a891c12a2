package fsm

import (
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fastqueue/fastqueue/fsm/audit"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// normalWork lists the commands without a record in the audit trail. A few of them have one if they name messages by ID or
// cancel them, or if an admin sends them.
var normalWork = []protoreflect.Name{
	"put_customer_schedule", "delete_customer_schedules", "fire_customer_schedules",
	"tick", "register_session", "register_user", "login", "refresh_token", "change_password", "logout", "record_key_use",
	"step_task", "send_message", "receive_message", "delete_message", "return_message", "change_visibility", "merged_sends", "merged",
	"create_set", "seal_set", "delete_set", "signal_message", "delete_idle_queue",
}

// TestEveryAdministrativeCommandIsAudited sends each command of the protobuf file without the rights for it. If this test fails
// for a new command, add a line to audit.Action.
func TestEveryAdministrativeCommandIsAudited(t *testing.T) {
	op := (&fsmpb.Command{}).ProtoReflect().Descriptor().Oneofs().ByName("op")
	for i := range op.Fields().Len() {
		field := op.Fields().Get(i)
		t.Run(string(field.Name()), func(t *testing.T) {
			c := &fsmpb.Command{}
			c.ProtoReflect().Set(field, c.ProtoReflect().NewField(field))
			if got, want := audit.IsAudited(c), !slices.Contains(normalWork, field.Name()); got != want {
				t.Fatalf("recorded: %v, want %v", got, want)
			}
			s := newScenario(t)
			s.command("register ada can=")
			c.Principal = s.user("ada")
			result := s.apply(c)
			needed := result.GetError().GetMissing().GetVerb()
			if (needed == fsmpb.Verb_MANAGE || needed == fsmpb.Verb_ADMIN) && result.Audit.GetError() != errcode.Forbidden {
				t.Errorf("the command needs %v, and its record is %v", needed, result.Audit)
			}
		})
	}
}

// One client often has many IPv6 addresses.
func TestCallersWithoutRightsCannotFillTheAuditTrail(t *testing.T) {
	s := newScenario(t)
	s.command("register ada can=")
	for i := range 10 {
		purge := &fsmpb.Command{Principal: s.user("ada"), Origin: &fsmpb.Origin{Address: fmt.Sprintf("2001:db8::%d", i)}}
		purge.Op = &fsmpb.Command_PurgeQueue{PurgeQueue: &fsmpb.PurgeQueue{Name: fmt.Sprint(i)}}
		if r := s.apply(purge).GetAudit(); r.GetCount() != uint32(i+1) {
			t.Fatalf("request %d has a record of its own: %v", i, r)
		}
	}
}

func TestAuditTrailHasALimit(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	var purges []*fsmpb.Command
	for i := range 1_000 {
		purges = append(purges, &fsmpb.Command{Op: &fsmpb.Command_PurgeQueue{PurgeQueue: &fsmpb.PurgeQueue{Name: fmt.Sprint(i)}}})
	}
	for range limits.MaxAuditRecords / len(purges) {
		d.apply(purges...)
	}
	records := d.fsm.Query(&fsmpb.Query{
		Principal: &fsmpb.Principal{Name: "admin", User: 1, Version: 1}, Op: &fsmpb.Query_ListAudit{ListAudit: &fsmpb.ListAudit{Limit: 2 * limits.MaxAuditRecords}},
	}).GetAudit().GetRecords()
	if len(records) != limits.MaxAuditRecords || records[0].Id != 2 { // the first one was that of the new cluster
		t.Errorf("the trail has %d records, from %v", len(records), records[0])
	}
}
