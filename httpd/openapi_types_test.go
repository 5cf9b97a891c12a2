package httpd

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
	"github.com/fastqueue/fastqueue/httpd/plan"
)

// requestTypes are the Go types of the documented requests, by schema.
var requestTypes = map[string]any{
	"NewUser": newUser{}, "Credentials": credentials{}, "PasswordChange": passwordChange{}, "PasswordReset": passwordReset{},
	"RefreshToken": refreshRequest{}, "Logout": logoutRequest{}, "UserChange": userChange{}, "NewAPIKey": newAPIKey{}, "APIKeyChange": apiKeyChange{},
	"NewQueue": new(newQueue).object().target(), "QueueChange": new(queueChange).object().target(), "SendMessage": wire.NewMessage{}, "TypedAttribute": wire.TypedAttribute{},
	"ReceiveMessage": wire.ReceiveRequest{}, "DeleteMessage": wire.Deletion{}, "ChangeMessageVisibility": wire.VisibilityRequest{},
	"SendMessageBatch": wire.SendBatch{}, "SendEntry": wire.SendEntry{}, "DeleteMessageBatch": wire.DeleteBatch{}, "DeleteEntry": wire.DeleteEntry{},
	"ChangeMessageVisibilityBatch": wire.BatchOf[wire.VisibilityEntry]{}, "VisibilityEntry": wire.VisibilityEntry{}, "NewLeader": newLeader{}, "NewJoinToken": newJoinToken{},
	"ClockAdvance": clockAdvance{}, "Erasure": erasureRequest{}, "NewCustomerSchedule": newCustomerSchedule{},
	"TaskChange": taskChange{}, "PeekMessage": wire.PeekRequest{}, "SampleMessages": sampleRequest{}, "MessageFilter": wire.MessageFilter{},
	"NewSchedule": newSchedule{}, "ScheduleChange": scheduleFields{}, "ScheduledMessage": wire.MessageFields{}, "FollowUp": wire.FollowUp{},
	"ReturnMessage": wire.ReturnRequest{}, "ReturnMessageBatch": wire.BatchOf[wire.ReturnEntry]{}, "ReturnEntry": wire.ReturnEntry{}, "NewSet": newSet{},
	"NewIssuer": newIssuer{}, "SavedStep": wire.SavedStep{}, "Wait": wire.JobWait{}, "Child": wire.SendFields{}, "SignalMessage": wire.SignalRequest{},
	"NewTry": wire.NewTry{}, "StopMessage": wire.StopRequest{}, "Restart": wire.Restart{}, "Claim": wire.Claim{}, "QuotaChange": quotaChange{},
	"PauseRequest": wire.PauseRequest{}, "Output": wire.Output{}, "Declarations": plan.Declarations{},
	"DeclaredQueue": object{{"name", ""}, {"app", ""}, {"defaults", ""}, {"if_exists", ""}}.target(), // the other fields are those of NewQueue
}

// responseTypes are the Go types of the documented responses, by schema.
var responseTypes = map[string]any{
	"Error": apierror.Body{}, "Confirmation": statement{}, "Username": named{}, "Tokens": tokenPair{}, "Users": userList{}, "User": userView{},
	"UserRights": rightsOf{}, "Caller": callerView{}, "CreatedAPIKey": createdAPIKey{}, "APIKeys": apiKeyList{}, "APIKey": apiKeyView{}, "Queues": queueList{},
	"Queue": queueView{}, "QueueDetails": detailsType(), "SentMessage": wire.SentMessage{}, "ReceivedMessages": wire.ReceivedMessages{},
	"Message": wire.ReceivedMessage{}, "DeleteResult": wire.DeleteOutcome{}, "BatchResult": wire.BatchResponse{}, "BatchSuccess": wire.BatchSuccess{},
	"BatchFailure": wire.BatchFailure{}, "Cluster": cluster.View{}, "Member": cluster.MemberView{}, "StateHash": cluster.StateHash{},
	"Leader": currentLeader{}, "ResumedCluster": resumedCluster{}, "AdvancedClock": advancedClock{}, "CreatedJoinToken": createdJoinToken{}, "JoinTokens": joinTokenList{}, "JoinToken": joinTokenView{},
	"AuditRecords": auditList{}, "AuditRecord": auditView{}, "Liveness": liveness{}, "Readiness": readiness{}, "ReturnedMessage": wire.ReturnedMessage{},
	"CustomerSchedule": customerScheduleView{}, "CustomerSchedules": customerScheduleList{}, "DeletedSchedule": deletedSchedule{},
	"Schedules": scheduleList{}, "Schedule": scheduleView{}, "DeletedMessage": deletedMessage{}, "Sets": setList{}, "Set": setView{},
	"Workers": workerList{}, "Worker": workerView{}, "MissingNode": cluster.MissingNode{},
	"Callers": callerUsageList{}, "CallerUsage": callerUsageView{}, "CountedJobs": wire.CountedJobs{}, "Erased": erased{}, "NotErased": notErased{},
	"WorkerProcesses": processList{}, "WorkerProcess": processView{}, "WorkerQueue": cluster.ProcessQueue{}, "FoundJobs": foundJobs{},
	"Issuers": issuerList{}, "Issuer": issuerView{}, "IssuerRule": issuerRule{}, "Quotas": quotaList{}, "Quota": quotaView{},
	"StartedTask": startedTask{}, "History": sampleList{}, "Sample": sampleView{}, "Release": releaseView{},
	"Groups": groupList{}, "Group": groupView{}, "Tasks": taskList{}, "Task": taskView{}, "SampledMessages": sampledMessages{}, "PeekedMessages": wire.PeekResponse{}, "PeekedMessage": wire.PeekedMessage{}, "Failure": wire.Failure{},
	"Step": wire.StepView{}, "Waiting": wire.WaitingView{}, "Parent": wire.ParentView{}, "SignalledMessage": signalledMessage{},
	"Try": wire.TryView{}, "JobWarning": wire.Warning{}, "Stop": wire.StopView{}, "Rollback": wire.RollbackView{},
	"JobPause": wire.JobPause{}, "Compensated": wire.CompensatedView{}, "Why": wire.Why{},
	"PeekedOutput": wire.OutputResponse{}, "JobOutput": wire.JobOutput{}, "OutputChunk": wire.OutputChunk{},
	"LimiterState": limiterView{}, "LimiterMember": limiterMemberView{}, "Deployment": deploymentView{},
}

// detailsType returns a struct with the fields of queueDetails. Those that not every queue has are optional.
func detailsType() any {
	always := queueDetails{info: &fsmpb.QueueInfo{}}.object()
	all := queueDetails{info: &fsmpb.QueueInfo{NeededBy: &fsmpb.QueueNeeds{}, LongPolls: new(uint32), PendingNotices: 1, BlockedBy: &fsmpb.Blocker{},
		Pause: &fsmpb.JobPause{}, PausedGroups: 1, Hung: &fsmpb.HungJobs{}, FailingSinceMs: 1, Topics: &fsmpb.QueueTopics{}, Limiter: &fsmpb.LimiterInfo{},
		SelfRegistered: true, Untrusted: true, Keyless: true}}.object()
	all = slices.DeleteFunc(all, func(m member) bool { return m.name == "missed" }) // a topic has it, too
	all = append(all, viewOfTopics(&fsmpb.QueueInfo{Settings: &fsmpb.QueueSettings{Topic: 1}, Subscribers: []*fsmpb.Subscriber{{}}})...)
	for i := range all {
		if !slices.ContainsFunc(always, func(m member) bool { return m.name == all[i].name }) {
			all[i].name += ",omitempty"
		}
	}
	return all.target()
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
