package fsm

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/audit"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// command applies a command. It adds a record to the audit trail if the command needs the right manage or admin, or changes the
// members.
func (m *model) command(c *fsmpb.Command) *fsmpb.Result {
	r := m.auditRecord(c)
	temporary := r.GetOfQueue() && m.queues[r.Target].isTemporary() ||
		m.queues[r.GetTarget()] == nil && c.GetCreateQueue().GetSettings().GetDeleteWhenIdleS() > 0
	m.foundByKey = map[*fsmpb.MessageReturn]*fsmpb.Receipt{}
	result := m.carryOut(c)
	m.tellParents()
	m.endSets()
	m.settleQuotas()
	m.reviewLimiters()
	if code := result.Error.GetCode(); r == nil || code == errcode.Unauthenticated || code == "busy" || temporary && code != errcode.Forbidden {
		return result
	}
	if r.Error = result.Error.GetCode(); r.Error != "" {
		r.Messages, r.Changes = 0, nil
	} else {
		r.Jobs = m.namedAndChanged(c, result)
		if m.level >= auditChangesLevel && (c.GetCreateApiKey() == nil || result.GetApiKey().Owner == "") {
			r.TargetKey = result.GetApiKey().GetId() + c.GetDeleteApiKey().GetId()
		}
	}
	for _, e := range append(result.GetDelete().GetErrors(), result.GetReceive().GetDeleteErrors()...) {
		if e.Code == "" {
			r.Messages++
		}
	}
	for _, x := range result.GetReturn().GetMessages() {
		if x.Error == nil {
			r.Messages++
		}
	}
	m.record(r)
	return result
}

func (m *model) record(r *fsmpb.AuditRecord) {
	anyTarget := r.Error == errcode.Forbidden || r.Error == errcode.LimitReached
	for i := range m.trail {
		old := m.trail[len(m.trail)-1-i]
		if i == audit.MaxRecent || m.now-old.TimeMs >= 60_000 {
			break
		}
		if old.By == r.By && old.ApiKey == r.ApiKey && old.Action == r.Action && old.Error == r.Error && (old.Target == r.Target || anyTarget) &&
			slices.Equal(old.Changes, r.Changes) && old.TargetKey == r.TargetKey {
			old.Jobs = append(old.Jobs, r.Jobs...)
			old.Jobs = old.Jobs[:min(len(old.Jobs), 100)]
			old.Count++
			old.Messages += r.Messages
			return
		}
		if m.level >= auditOrderLevel && r.Error == "" || old.Target == r.Target && old.Changes != nil && r.Changes != nil {
			break
		}
	}
	r.Id = 1
	if len(m.trail) > 0 {
		r.Id = m.trail[len(m.trail)-1].Id + 1
	}
	if m.trail = append(m.trail, r); len(m.trail) == 2 {
		m.expectAudit()
	}
}

func (m *model) expectAudit() {
	m.due[store.Due{Kind: store.DueAudit, At: max(m.now, m.trail[0].TimeMs+limits.AuditLifetime.Milliseconds())}] = true
}

func (m *model) auditDue() {
	if m.trail[0].TimeMs+limits.AuditLifetime.Milliseconds() <= m.now {
		m.trail = m.trail[1:]
	}
	if len(m.trail) > 1 {
		m.expectAudit()
	}
}

// auditRecord returns the record of a command that has not been applied yet, or nil.
func (m *model) auditRecord(c *fsmpb.Command) *fsmpb.AuditRecord {
	r := &fsmpb.AuditRecord{TimeMs: m.now, Count: 1}
	r.Action, r.Target = m.auditAction(c)
	if r.Action == "" {
		return nil
	}
	r.Target, r.OfQueue = strings.CutPrefix(r.Target, "queue ")
	m.addChanges(r, c)
	if q := m.queues[r.Target]; q != nil && (r.Action == "purge" || r.Action == "delete_queue") {
		r.Messages = uint64(len(q.messages))
	}
	for _, k := range m.keys {
		if bytes.Equal(k.Hash, c.Principal.GetApiKey()) {
			r.By, r.ApiKey = cmp.Or(k.Owner, k.Name), k.Id
		}
	}
	if u := m.byID(c.Principal.GetUser()); u != nil && r.ApiKey == 0 {
		r.By = u.Name
	}
	if by := m.identify(c.Principal); by != nil && by.isSubject {
		r.By = by.name
	}
	if by := m.identify(c.Principal); by != nil && (c.GetCreateApiKey() != nil && m.createsOwnKey(by, c.GetCreateApiKey()) || c.GetDeleteApiKey() != nil && m.ownsKeys(by)) {
		r.Target = by.name
	}
	return r
}

// audit.Action returns the action and the target of a command, or nothing if it is normal work.
func (m *model) auditAction(c *fsmpb.Command) (action, target string) {
	nameOf := func(id uint64) string {
		for _, k := range m.keys {
			if k.Id == id {
				return k.Name
			}
		}
		return ""
	}
	switch op := c.Op.(type) {
	case *fsmpb.Command_InitCluster:
		return "create_cluster", op.InitCluster.Member.Id
	case *fsmpb.Command_RaiseLevel:
		return "raise_level", strconv.Itoa(int(op.RaiseLevel.Level))
	case *fsmpb.Command_PutMember:
		if !m.member[op.PutMember.Member.Id] {
			return "join", op.PutMember.Member.Id
		}
	case *fsmpb.Command_RemoveMember:
		if m.member[op.RemoveMember.Id] {
			return "leave", op.RemoveMember.Id
		}
	case *fsmpb.Command_RegisterUser:
		if op.RegisterUser.ByAdmin || isModelAdmin(op.RegisterUser.Can) {
			return "create_user", op.RegisterUser.Name
		}
	case *fsmpb.Command_DeleteUser:
		if op.DeleteUser.User == nil {
			return "delete_user", op.DeleteUser.Name
		}
	case *fsmpb.Command_PutQuota:
		return "put_quota", op.PutQuota.Prefix
	case *fsmpb.Command_DeleteQuota:
		return "delete_quota", op.DeleteQuota.Prefix
	case *fsmpb.Command_PutIssuer:
		return "put_issuer", op.PutIssuer.Name
	case *fsmpb.Command_DeleteIssuer:
		return "delete_issuer", op.DeleteIssuer.Name
	case *fsmpb.Command_SetRights:
		return "set_rights", op.SetRights.Name
	case *fsmpb.Command_CreateApiKey:
		return "create_api_key", op.CreateApiKey.Name
	case *fsmpb.Command_UpdateApiKey:
		if proto.Equal(op.UpdateApiKey, &fsmpb.UpdateAPIKey{Id: op.UpdateApiKey.Id, NoSqs: true, IfVersion: op.UpdateApiKey.IfVersion}) {
			return "revoke_sqs_credential", nameOf(op.UpdateApiKey.Id)
		}
		return "update_api_key", nameOf(op.UpdateApiKey.Id)
	case *fsmpb.Command_DeleteApiKey:
		return "delete_api_key", nameOf(op.DeleteApiKey.Id)
	case *fsmpb.Command_UpdateTask:
		return "update_task", "queue " + m.task(op.UpdateTask.Id).GetCreate().GetQueue()
	case *fsmpb.Command_CancelTask:
		return "cancel_task", "queue " + m.task(op.CancelTask.Id).GetCreate().GetQueue()
	case *fsmpb.Command_PauseCluster:
		return map[bool]string{true: "pause_cluster", false: "resume_cluster"}[op.PauseCluster.Paused], ""
	case *fsmpb.Command_SignalMessage:
		if op.SignalMessage.Stop && (op.SignalMessage.Job.Number != 0 || op.SignalMessage.Job.Ended || op.SignalMessage.Force) {
			return "stop_message", "queue " + op.SignalMessage.Queue
		}
	case *fsmpb.Command_TrimFinished:
		return "trim_finished", ""
	case *fsmpb.Command_DeleteSet:
		if op.DeleteSet.Cancel {
			return "cancel_set", op.DeleteSet.Name
		}
	case *fsmpb.Command_CreateSchedule:
		return "create_schedule", op.CreateSchedule.Schedule.Name
	case *fsmpb.Command_UpdateSchedule:
		return "update_schedule", op.UpdateSchedule.Schedule.Name
	case *fsmpb.Command_DeleteSchedule:
		return "delete_schedule", op.DeleteSchedule.Name
	case *fsmpb.Command_FireSchedule:
		if op.FireSchedule.PlannedMs == 0 {
			return "run_schedule", op.FireSchedule.Name
		}
		return "", ""
	}
	verb, queue, _ := needs(c)
	if verb != fsmpb.Verb_MANAGE && !c.GetDeleteMessage().GetCancel().GetForce() || c.Principal == nil {
		return "", ""
	}
	switch op := c.Op.(type) {
	case *fsmpb.Command_CreateTask:
		action = map[bool]string{true: "return_by_filter", false: "delete_by_filter"}[op.CreateTask.Return != nil]
		if op.CreateTask.Return.GetRerun() {
			action = "rerun_by_filter"
		}
		if op.CreateTask.Stop != nil {
			action = "stop_by_filter"
		}
	case *fsmpb.Command_CreateQueue:
		action = "create_queue"
	case *fsmpb.Command_UpdateQueue:
		action = "update_queue"
	case *fsmpb.Command_DeleteQueue:
		action = "delete_queue"
	case *fsmpb.Command_PurgeQueue:
		action = "purge"
	case *fsmpb.Command_ReturnMessage:
		action = "return_messages"
		for _, r := range slices.Backward(op.ReturnMessage.Returns) {
			if r.Rerun || r.Body != nil {
				action = map[bool]string{true: "rerun_messages", false: "edit_messages"}[r.Rerun]
			}
		}
	default:
		action = map[bool]string{true: "erase_jobs", false: "delete_messages"}[c.GetDeleteMessage().GetErase()]
	}
	return action, "queue " + queue
}

// addChanges lists what an update writes. If that is only a pause or its end, the action says so.
func (m *model) addChanges(r *fsmpb.AuditRecord, c *fsmpb.Command) {
	if u := c.GetUpdateQueue(); u != nil {
		r.Changes = audit.GivenFields(u.ProtoReflect())
	} else if u := c.GetUpdateTask(); u != nil {
		r.Changes = audit.GivenFields(u.ProtoReflect())
	} else if next := c.GetUpdateSchedule().GetSchedule(); next != nil {
		if old := m.schedules[next.Name]; old != nil && old.Paused != next.Paused {
			r.Changes = []string{"paused=" + strconv.FormatBool(next.Paused)}
		}
	}
	if m.level >= auditChangesLevel {
		m.addChangesOfRecords(r, c)
	}
	_, object, _ := strings.Cut(r.Action, "_")
	switch {
	case r.Changes == nil:
	case len(without(r.Changes, []string{"paused=1", "paused=true"})) == 0:
		r.Action = "pause_" + object
	case len(without(r.Changes, []string{"paused=0", "paused=false", "lift_pauses=true"})) == 0:
		r.Action = "resume_" + object
	}
}

// addChangesOfRecords compares a command with the record that it will change.
func (m *model) addChangesOfRecords(r *fsmpb.AuditRecord, c *fsmpb.Command) {
	switch op := c.Op.(type) {
	case *fsmpb.Command_RegisterUser:
		r.Changes = audit.RightChanges(nil, op.RegisterUser.Can)
	case *fsmpb.Command_SetRights:
		r.Changes = audit.RightChanges(m.users[op.SetRights.Name].GetCan(), op.SetRights.Can)
	case *fsmpb.Command_CreateApiKey:
		r.Changes = audit.RightChanges(nil, op.CreateApiKey.Can)
	case *fsmpb.Command_UpdateApiKey:
		if i := slices.IndexFunc(m.keys, func(k *fsmpb.APIKey) bool { return k.Id == op.UpdateApiKey.Id }); i >= 0 {
			r.Changes = audit.KeyChanges(m.keys[i], op.UpdateApiKey)
		}
	case *fsmpb.Command_PutIssuer:
		r.Changes = audit.IssuerChanges(m.issuers[op.PutIssuer.Name], op.PutIssuer)
	case *fsmpb.Command_PutQuota:
		r.Changes = audit.QuotaChanges(op.PutQuota)
	case *fsmpb.Command_UpdateSchedule:
		r.Changes = audit.ScheduleChanges(m.schedules[op.UpdateSchedule.Schedule.Name], op.UpdateSchedule.Schedule)
	}
}

// namedAndChanged returns the first jobs that a successful command has changed by their numbers.
func (m *model) namedAndChanged(c *fsmpb.Command, r *fsmpb.Result) (jobs []uint64) {
	named := slices.Concat(c.GetDeleteMessage().GetReceipts(), c.GetReceiveMessage().GetDelete())
	outcomes := slices.Concat(r.GetDelete().GetErrors(), r.GetReceive().GetDeleteErrors())
	for i, x := range r.GetReturn().GetMessages() {
		one := c.GetReturnMessage().Returns[i]
		named, outcomes = append(named, cmp.Or(m.foundByKey[one], one.Receipt)), append(outcomes, x.Error)
	}
	if stop := c.GetSignalMessage(); stop != nil {
		named, outcomes = append(named, stop.Job), append(outcomes, nil)
	}
	for i, err := range outcomes {
		if err.GetCode() == "" && named[i].GetNumber() != 0 {
			jobs = append(jobs, named[i].Number)
		}
	}
	return jobs[:min(len(jobs), 100)]
}
