package httpd

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/api/access"
	clusterapi "github.com/fastqueue/fastqueue/httpd/internal/api/cluster"
	"github.com/fastqueue/fastqueue/httpd/internal/api/job"
	"github.com/fastqueue/fastqueue/httpd/internal/api/queue"
	"github.com/fastqueue/fastqueue/httpd/internal/api/schedule"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
	"github.com/fastqueue/fastqueue/httpd/plan"
)

// requestTypes are the Go types of the documented requests, by schema.
var requestTypes = map[string]any{
	"NewUser": access.NewUser{}, "Credentials": access.Credentials{}, "PasswordChange": access.PasswordChange{}, "PasswordReset": access.PasswordReset{},
	"RefreshToken": access.RefreshRequest{}, "Logout": access.LogoutRequest{}, "UserChange": access.UserChange{}, "NewAPIKey": access.NewAPIKey{}, "APIKeyChange": access.APIKeyChange{},
	"NewQueue": new(queue.NewQueue).Object().Target(), "QueueChange": new(queue.Change).Object().Target(), "SendMessage": wire.NewMessage{}, "TypedAttribute": wire.TypedAttribute{},
	"ReceiveMessage": wire.ReceiveRequest{}, "DeleteMessage": wire.Deletion{}, "ChangeMessageVisibility": wire.VisibilityRequest{},
	"SendMessageBatch": wire.SendBatch{}, "SendEntry": wire.SendEntry{}, "DeleteMessageBatch": wire.DeleteBatch{}, "DeleteEntry": wire.DeleteEntry{},
	"ChangeMessageVisibilityBatch": wire.BatchOf[wire.VisibilityEntry]{}, "VisibilityEntry": wire.VisibilityEntry{}, "NewLeader": clusterapi.NewLeader{}, "NewJoinToken": clusterapi.NewJoinToken{},
	"ClockAdvance": clusterapi.ClockAdvance{}, "Erasure": job.ErasureRequest{}, "NewCustomerSchedule": schedule.NewCustomerSchedule{},
	"TaskChange": job.TaskChange{}, "PeekMessage": wire.PeekRequest{}, "SampleMessages": job.SampleRequest{}, "MessageFilter": wire.MessageFilter{},
	"NewSchedule": schedule.NewSchedule{}, "ScheduleChange": schedule.Change{}, "ScheduledMessage": wire.MessageFields{}, "FollowUp": wire.FollowUp{},
	"ReturnMessage": wire.ReturnRequest{}, "ReturnMessageBatch": wire.BatchOf[wire.ReturnEntry]{}, "ReturnEntry": wire.ReturnEntry{}, "NewSet": job.NewSet{},
	"NewIssuer": access.NewIssuer{}, "SavedStep": wire.SavedStep{}, "Wait": wire.JobWait{}, "Child": wire.SendFields{}, "SignalMessage": wire.SignalRequest{},
	"NewTry": wire.NewTry{}, "StopMessage": wire.StopRequest{}, "Restart": wire.Restart{}, "Claim": wire.Claim{}, "QuotaChange": queue.QuotaChange{},
	"PauseRequest": wire.PauseRequest{}, "Output": wire.Output{}, "Declarations": plan.Declarations{},
	"DeclaredQueue": queue.Object{{Name: "name", Value: ""}, {Name: "app", Value: ""}, {Name: "defaults", Value: ""}, {Name: "if_exists", Value: ""}}.Target(), // the other fields are those of NewQueue
}

// responseTypes are the Go types of the documented responses, by schema.
var responseTypes = map[string]any{
	"Error": apierror.Body{}, "Confirmation": api.Statement{}, "Username": access.NamedUser{}, "Tokens": access.TokenPair{}, "Users": access.UserList{}, "User": access.UserView{},
	"UserRights": access.UserRights{}, "Caller": access.CallerView{}, "CreatedAPIKey": access.CreatedAPIKey{}, "APIKeys": access.APIKeyList{}, "APIKey": access.APIKeyView{}, "Queues": queue.List{},
	"Queue": queue.View{}, "QueueDetails": detailsType(), "SentMessage": wire.SentMessage{}, "ReceivedMessages": wire.ReceivedMessages{},
	"Message": wire.ReceivedMessage{}, "DeleteResult": wire.DeleteOutcome{}, "BatchResult": wire.BatchResponse{}, "BatchSuccess": wire.BatchSuccess{},
	"BatchFailure": wire.BatchFailure{}, "Cluster": cluster.View{}, "Member": cluster.MemberView{}, "StateHash": cluster.StateHash{},
	"Leader": clusterapi.CurrentLeader{}, "ResumedCluster": clusterapi.ResumedCluster{}, "AdvancedClock": clusterapi.AdvancedClock{}, "CreatedJoinToken": clusterapi.CreatedJoinToken{}, "JoinTokens": clusterapi.JoinTokenList{}, "JoinToken": clusterapi.JoinTokenView{},
	"AuditRecords": access.AuditList{}, "AuditRecord": access.AuditView{}, "Liveness": clusterapi.Liveness{}, "Readiness": clusterapi.Readiness{}, "ReturnedMessage": wire.ReturnedMessage{},
	"CustomerSchedule": schedule.CustomerScheduleView{}, "CustomerSchedules": schedule.CustomerScheduleList{}, "DeletedSchedule": schedule.DeletedSchedule{},
	"Schedules": schedule.List{}, "Schedule": schedule.View{}, "DeletedMessage": job.DeletedMessage{}, "Sets": job.SetList{}, "Set": job.SetView{},
	"Workers": queue.WorkerList{}, "Worker": queue.WorkerView{}, "MissingNode": cluster.MissingNode{},
	"Callers": clusterapi.CallerUsageList{}, "CallerUsage": clusterapi.CallerUsageView{}, "CountedJobs": wire.CountedJobs{}, "Erased": job.Erased{}, "NotErased": job.NotErased{},
	"WorkerProcesses": queue.ProcessList{}, "WorkerProcess": queue.ProcessView{}, "WorkerQueue": cluster.ProcessQueue{}, "FoundJobs": job.FoundJobs{},
	"Issuers": access.IssuerList{}, "Issuer": access.IssuerView{}, "IssuerRule": access.IssuerRule{}, "Quotas": queue.QuotaList{}, "Quota": queue.QuotaView{},
	"StartedTask": job.StartedTask{}, "History": queue.SampleList{}, "Sample": queue.SampleView{}, "Release": queue.ReleaseView{},
	"Groups": queue.GroupList{}, "Group": queue.GroupView{}, "Tasks": job.TaskList{}, "Task": job.TaskView{}, "SampledMessages": job.SampledMessages{}, "PeekedMessages": wire.PeekResponse{}, "PeekedMessage": wire.PeekedMessage{}, "Failure": wire.Failure{},
	"Step": wire.StepView{}, "Waiting": wire.WaitingView{}, "Parent": wire.ParentView{}, "SignalledMessage": job.SignalledMessage{},
	"Try": wire.TryView{}, "JobWarning": wire.Warning{}, "Stop": wire.StopView{}, "Rollback": wire.RollbackView{},
	"JobPause": wire.JobPause{}, "Compensated": wire.CompensatedView{}, "Why": wire.Why{},
	"PeekedOutput": wire.OutputResponse{}, "JobOutput": wire.JobOutput{}, "OutputChunk": wire.OutputChunk{},
	"LimiterState": queue.LimiterView{}, "LimiterMember": queue.LimiterMemberView{}, "Deployment": queue.DeploymentView{},
}

// detailsType returns a struct with the fields of Details. Those that not every queue has are optional.
func detailsType() any {
	always := queue.Details{Info: &fsmpb.QueueInfo{}}.Object()
	all := queue.Details{Info: &fsmpb.QueueInfo{NeededBy: &fsmpb.QueueNeeds{}, LongPolls: new(uint32), PendingNotices: 1, BlockedBy: &fsmpb.Blocker{},
		Pause: &fsmpb.JobPause{}, PausedGroups: 1, Hung: &fsmpb.HungJobs{}, FailingSinceMs: 1, Topics: &fsmpb.QueueTopics{}, Limiter: &fsmpb.LimiterInfo{},
		SelfRegistered: true, Untrusted: true, Keyless: true, SettingsVersion: "1",
		Settings: &fsmpb.QueueSettings{DeployRecord: []*fsmpb.Tag{{}}}}}.Object()
	all = slices.DeleteFunc(all, func(m queue.Member) bool { return m.Name == "missed" }) // a topic has it, too
	all = append(all, queue.ViewOfTopics(&fsmpb.QueueInfo{Settings: &fsmpb.QueueSettings{Topic: 1}, Subscribers: []*fsmpb.Subscriber{{}}})...)
	for i := range all {
		if !slices.ContainsFunc(always, func(m queue.Member) bool { return m.Name == all[i].Name }) {
			all[i].Name += ",omitempty"
		}
	}
	return all.Target()
}

// TestFieldsAreDocumented compares the fields of the Go types with openapi.yaml, also those that no
// test sends or receives.
func TestFieldsAreDocumented(t *testing.T) {
	for name, ref := range documentOf(t).doc.Components.Schemas {
		if len(ref.Value.Properties) == 0 {
			continue
		}
		value, isResponse := responseTypes[name]
		if !isResponse {
			value = requestTypes[name]
		}
		if value == nil {
			t.Errorf("schema %s has no Go type", name)
			continue
		}
		var fields, required []string
		for _, f := range reflect.VisibleFields(decode.PointedAt(reflect.TypeOf(value))) {
			if field := decode.JSONName(f); field != "" && field != "-" && field != "Action" {
				fields = append(fields, field)
				deprecated := ref.Value.Properties[field] != nil && ref.Value.Properties[field].Value.Deprecated // examples leave it out
				if !strings.Contains(f.Tag.Get("json"), ",omit") && !deprecated {
					required = append(required, field)
				}
			}
		}
		var documented []string
		for field := range ref.Value.Properties {
			if field != "Action" && field != "warning" { // encode adds it to any type
				documented = append(documented, field)
			}
		}
		if !sameNames(fields, documented) {
			t.Errorf("%s has the fields %v, documented are %v", name, fields, documented)
		}
		if isResponse && !sameNames(required, ref.Value.Required) {
			t.Errorf("%s always has the fields %v, documented as required are %v", name, required, ref.Value.Required)
		}
	}
}

func sameNames(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}
