package audit

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

// IsAudited reports whether a command can leave a record in the audit trail, so that its origin must travel with it.
func IsAudited(c *fsmpb.Command) bool { return Action(c) != nil }

// Action returns the action and the target of a command for the audit trail, or nil for normal work. It alone decides what
// is recorded. A command without a line here is recorded under its own name, so a new one cannot be forgotten.
func Action(c *fsmpb.Command) *fsmpb.AuditRecord {
	switch op := c.Op.(type) {
	case *fsmpb.Command_SendMessage, *fsmpb.Command_ChangeVisibility, *fsmpb.Command_StepTask, *fsmpb.Command_RecordKeyUse,
		*fsmpb.Command_RegisterSession, *fsmpb.Command_Login, *fsmpb.Command_RefreshToken, *fsmpb.Command_Logout,
		*fsmpb.Command_ChangePassword, *fsmpb.Command_MergedSends, *fsmpb.Command_Merged, *fsmpb.Command_CreateSet, *fsmpb.Command_SealSet,
		*fsmpb.Command_PutCustomerSchedule, *fsmpb.Command_DeleteCustomerSchedules, *fsmpb.Command_FireCustomerSchedules,
		*fsmpb.Command_DeleteIdleQueue:
		return nil
	case *fsmpb.Command_SignalMessage:
		if !op.SignalMessage.Stop {
			return nil
		}
		if op.SignalMessage.Force {
			return onQueue("stop_message", op.SignalMessage.Queue)
		}
		return byID("stop_message", op.SignalMessage.Queue, op.SignalMessage.Job)
	case *fsmpb.Command_ReceiveMessage:
		return byID("delete_messages", op.ReceiveMessage.Queue, op.ReceiveMessage.Delete...)
	case *fsmpb.Command_DeleteMessage:
		if op.DeleteMessage.Erase && !op.DeleteMessage.Cancel.GetForce() {
			return byID("erase_jobs", op.DeleteMessage.Queue, op.DeleteMessage.Receipts...)
		}
		if op.DeleteMessage.Cancel.GetForce() {
			return onQueue("delete_messages", op.DeleteMessage.Queue)
		}
		return byID("delete_messages", op.DeleteMessage.Queue, op.DeleteMessage.Receipts...)
	case *fsmpb.Command_ReturnMessage:
		for _, r := range op.ReturnMessage.Returns {
			if jobid.VerbToReturn(r.Receipt) == fsmpb.Verb_MANAGE && c.Principal != nil {
				return onQueue(verbOfReturns(op.ReturnMessage.Returns...)+"_messages", op.ReturnMessage.Queue)
			}
		}
		return nil

	case *fsmpb.Command_CreateQueue:
		return onQueue("create_queue", op.CreateQueue.Name)
	case *fsmpb.Command_UpdateQueue:
		return onQueue("update_queue", op.UpdateQueue.Name)
	case *fsmpb.Command_DeleteQueue:
		return onQueue("delete_queue", op.DeleteQueue.Name)
	case *fsmpb.Command_PurgeQueue:
		return onQueue("purge", op.PurgeQueue.Name)
	case *fsmpb.Command_CreateTask:
		if op.CreateTask.Stop != nil {
			return onQueue("stop_by_filter", op.CreateTask.Queue)
		}
		if op.CreateTask.Return == nil {
			return onQueue("delete_by_filter", op.CreateTask.Queue)
		}
		return onQueue(verbOfReturns(op.CreateTask.Return)+"_by_filter", op.CreateTask.Queue)
	case *fsmpb.Command_UpdateTask: // the state knows the queue
		return onQueue("update_task", "")
	case *fsmpb.Command_CancelTask:
		return onQueue("cancel_task", "")

	case *fsmpb.Command_DeleteSet:
		if !op.DeleteSet.Cancel {
			return nil
		}
		return on("cancel_set", op.DeleteSet.Name)

	case *fsmpb.Command_CreateSchedule:
		return on("create_schedule", op.CreateSchedule.Schedule.GetName())
	case *fsmpb.Command_UpdateSchedule:
		return on("update_schedule", op.UpdateSchedule.Schedule.GetName())
	case *fsmpb.Command_DeleteSchedule:
		return on("delete_schedule", op.DeleteSchedule.Name)
	case *fsmpb.Command_FireSchedule:
		if op.FireSchedule.PlannedMs != 0 { // by the leader
			return nil
		}
		return on("run_schedule", op.FireSchedule.Name)
	}
	return adminAction(c)
}

// verbOfReturns names a repair even if the other returns of its command are plain retries.
func verbOfReturns(all ...*fsmpb.MessageReturn) string {
	for _, r := range all {
		if r.GetRerun() {
			return "rerun"
		}
		if r != nil && r.Body != nil {
			return "edit"
		}
	}
	return "return"
}

// adminAction is Action for users, API keys and the cluster.
func adminAction(c *fsmpb.Command) *fsmpb.AuditRecord {
	switch op := c.Op.(type) {
	case *fsmpb.Command_RegisterUser:
		if !op.RegisterUser.ByAdmin && !rights.IsAdmin(op.RegisterUser.Can) {
			return nil
		}
		return on("create_user", op.RegisterUser.Name)
	case *fsmpb.Command_DeleteUser:
		if op.DeleteUser.User != nil { // with the own password
			return nil
		}
		return on("delete_user", op.DeleteUser.Name)
	case *fsmpb.Command_SetRights:
		return on("set_rights", op.SetRights.Name)
	case *fsmpb.Command_ResetPassword:
		return on("reset_password", op.ResetPassword.Name)
	case *fsmpb.Command_CreateApiKey:
		return on("create_api_key", op.CreateApiKey.Name)
	case *fsmpb.Command_UpdateApiKey: // the state knows the name
		if c := op.UpdateApiKey; c.NoSqs && len(c.Can) == 0 && c.ExpiresInDays == nil {
			return on("revoke_sqs_credential", "")
		}
		return on("update_api_key", "")
	case *fsmpb.Command_DeleteApiKey:
		return on("delete_api_key", "")
	case *fsmpb.Command_PutQuota:
		return on("put_quota", op.PutQuota.Prefix)
	case *fsmpb.Command_DeleteQuota:
		return on("delete_quota", op.DeleteQuota.Prefix)
	case *fsmpb.Command_PutIssuer:
		return on("put_issuer", op.PutIssuer.Name)
	case *fsmpb.Command_DeleteIssuer:
		return on("delete_issuer", op.DeleteIssuer.Name)

	case *fsmpb.Command_Tick:
		if op.Tick.GetLeader() == "" {
			return nil
		}
		return on("new_leader", op.Tick.Leader)
	case *fsmpb.Command_InitCluster:
		return on("create_cluster", op.InitCluster.Member.GetId())
	case *fsmpb.Command_PutMember:
		return on("join", op.PutMember.Member.GetId())
	case *fsmpb.Command_RemoveMember:
		return on("leave", op.RemoveMember.Id)
	case *fsmpb.Command_RaiseLevel:
		return on("raise_level", strconv.Itoa(int(op.RaiseLevel.Level)))
	case *fsmpb.Command_PauseCluster:
		if !op.PauseCluster.Paused {
			return on("resume_cluster", "")
		}
	case *fsmpb.Command_PutJoinKey:
		return on("create_join_token", op.PutJoinKey.JoinKey.GetId())
	case *fsmpb.Command_RemoveJoinKey:
		return on("revoke_join_token", op.RemoveJoinKey.Id)
	case *fsmpb.Command_Authorize:
		return on(op.Authorize.Action, op.Authorize.Target)
	}
	m := c.ProtoReflect()
	return on(string(m.WhichOneof(m.Descriptor().Oneofs().ByName("op")).Name()), "")
}

func on(action, target string) *fsmpb.AuditRecord {
	return &fsmpb.AuditRecord{Action: action, Target: target}
}

func onQueue(action, queue string) *fsmpb.AuditRecord {
	return &fsmpb.AuditRecord{Action: action, Target: queue, OfQueue: true}
}

// byID returns a record if a command deletes messages by their IDs or by keys that find ended jobs, which needs the right manage.
// Receipts and other keys are normal work.
func byID(action, queue string, receipts ...*fsmpb.Receipt) *fsmpb.AuditRecord {
	if !slices.ContainsFunc(receipts, func(r *fsmpb.Receipt) bool { return jobid.IsID(r) || jobid.IsKey(r) && r.Ended }) {
		return nil
	}
	return onQueue(action, queue)
}

// GivenFields returns the fields of an update after the first one, which is its target. Lists have
// only their names, because tags can be long.
func GivenFields(update protoreflect.Message) (all []string) {
	fields := update.Descriptor().Fields()
	for i := 1; i < fields.Len(); i++ {
		switch f := fields.Get(i); {
		case !update.Has(f), f.Name() == "if_version":
		case f.IsList() || f.Message() != nil:
			all = append(all, string(f.Name()))
		default:
			all = append(all, fmt.Sprint(strings.TrimSuffix(string(f.Name()), "_s"), "=", update.Get(f).Interface()))
		}
	}
	return all
}

// ChangedJobs returns the jobs that a command has named by their numbers, without those that were rejected.
func ChangedJobs(c *fsmpb.Command, r *fsmpb.Result) (jobs []uint64) {
	add := func(job *fsmpb.Receipt, err *fsmpb.Error) {
		if job.GetNumber() != 0 && err.GetCode() == "" && len(jobs) < maxJobs {
			jobs = append(jobs, job.Number)
		}
	}
	add(c.GetSignalMessage().GetJob(), r.Error)
	for i, err := range r.GetDelete().GetErrors() {
		add(c.GetDeleteMessage().Receipts[i], err)
	}
	for i, err := range r.GetReceive().GetDeleteErrors() {
		add(c.GetReceiveMessage().Delete[i], err)
	}
	for i, m := range r.GetReturn().GetMessages() {
		add(c.GetReturnMessage().Returns[i].Receipt, m.Error)
	}
	return jobs
}

// FinishedMessages returns how many messages a command has deleted or returned by their IDs.
func FinishedMessages(r *fsmpb.Result) (n uint64) {
	for _, e := range slices.Concat(r.GetDelete().GetErrors(), r.GetReceive().GetDeleteErrors()) {
		if e.GetCode() == "" {
			n++
		}
	}
	for _, m := range r.GetReturn().GetMessages() {
		if m.Error.GetCode() == "" {
			n++
		}
	}
	return n
}
