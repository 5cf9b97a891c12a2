package query

import (
	"hash/crc32"
	"sync"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

// ReadsMuch reports whether a query can read a large part of the state. The leader runs such queries separately, so that
// they do not block small reads. A kind of query that is not listed here counts as large.
func ReadsMuch(q *fsmpb.Query) bool {
	switch op := q.GetOp().(type) {
	case *fsmpb.Query_GetUser, *fsmpb.Query_FindApiKey, *fsmpb.Query_GetKeys, *fsmpb.Query_ListIssuers, *fsmpb.Query_GetQueue,
		*fsmpb.Query_GetSet, *fsmpb.Query_CheckLeases, *fsmpb.Query_CheckBackup, *fsmpb.Query_CheckScheduleName:
		return false
	case *fsmpb.Query_ListCustomerSchedules:
		return op.ListCustomerSchedules.GetId() == ""
	case *fsmpb.Query_CheckPrincipal:
		return op.CheckPrincipal.GetAdmins()
	case *fsmpb.Query_PeekMessages:
		return !isSingle(op.PeekMessages) || ReadsOutput(q)
	}
	return true
}

// ReadsOutput reports whether a query asks for the output of a job.
func ReadsOutput(q *fsmpb.Query) bool {
	peek := q.GetPeekMessages()
	return peek != nil && peek.OutputAfter != nil
}

// Query reads the committed state. The caller makes sure that this state is recent enough. Frequent
// queries read single records and do not freeze the view.
func (rd *Reader) Query(q *fsmpb.Query) *fsmpb.QueryResult {
	if ReadsMuch(q) {
		defer rd.TurnsOf(q).Take(q.Principal)()
	}
	v := rd.CurrentView()
	defer v.Close()
	return v.Query(q)
}

// Query answers a query from this view, without waiting for a turn.
func (v *View) Query(q *fsmpb.Query) *fsmpb.QueryResult {
	switch op := q.Op.(type) { // these queries need no principal
	case *fsmpb.Query_GetUser:
		u := v.User(op.GetUser.Name)
		if u == nil {
			return &fsmpb.QueryResult{Error: errcode.Reject(errcode.UserNotFound)}
		}
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_User{User: u}}
	case *fsmpb.Query_FindApiKey:
		k := v.apiKey(op.FindApiKey.Id)
		if k == nil {
			return &fsmpb.QueryResult{Error: errcode.Reject(errcode.APIKeyNotFound)}
		}
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_ApiKey{ApiKey: k}}
	case *fsmpb.Query_ListIssuers:
		issuers := v.reader.published.Issuers.Load()
		if q.Principal != nil { // a node that checks a token needs no versions
			issuers = v.issuersWithVersions(issuers)
		}
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Issuers{Issuers: issuers}}
	case *fsmpb.Query_GetKeys:
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Keys{Keys: v.Keys()}}
	}
	by, err := v.caller(q.Principal)
	if err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	by.Origins = v
	return v.answer(&by, q)
}

// answer runs a query of a known caller.
func (v *View) answer(by *access.Caller, q *fsmpb.Query) *fsmpb.QueryResult {
	switch op := q.Op.(type) {
	case *fsmpb.Query_ListQueues:
		queues, more := v.listQueues(by, op.ListQueues)
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Queues{Queues: &fsmpb.QueueList{Queues: queues, More: more}}}
	case *fsmpb.Query_GetQueue:
		v.freeze() // the queue record and its oldest message must match
		rec, err := v.queueFor(by, fsmpb.Verb_LOOK, op.GetQueue.Name)
		if err != nil {
			return &fsmpb.QueryResult{Error: err}
		}
		stored := rec.Settings
		by.HideAppTag(rec)
		details := v.details(rec)
		if v.showsVersions() {
			details.SettingsVersion = versions.OfQueue(stored, rec.Topics)
		}
		by.ShowOrigin(rec, details)
		if rec.Limiter != nil {
			details.Limiter.Members = v.visibleMembers(by, rec)
		}
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Queue{Queue: details}}
	case *fsmpb.Query_PeekMessages:
		return v.Peek(by, op.PeekMessages)
	case *fsmpb.Query_FindJobs:
		return v.FindJobs(by, op.FindJobs)
	case *fsmpb.Query_SearchJobs:
		return v.SearchQueues(by, op.SearchJobs, MaxSearchWork)
	case *fsmpb.Query_ListGroups:
		return v.listGroups(by, op.ListGroups)
	case *fsmpb.Query_CountLosses:
		return v.countLosses(by, op.CountLosses)
	case *fsmpb.Query_ListTasks:
		return v.listTasks(by, op.ListTasks)
	case *fsmpb.Query_ListSchedules:
		return v.listSchedules(by, op.ListSchedules)
	case *fsmpb.Query_ListCustomerSchedules:
		return v.listCustomerSchedules(by, op.ListCustomerSchedules)
	case *fsmpb.Query_CheckScheduleName:
		return &fsmpb.QueryResult{Error: v.checkScheduleName(by, op.CheckScheduleName.Name)}
	case *fsmpb.Query_ListSets:
		return v.listSets(by, op.ListSets)
	case *fsmpb.Query_ListQuotas:
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Quotas{Quotas: v.quotasWithVersions(v.reader.QuotasFor(by.Can))}}
	case *fsmpb.Query_GetSet:
		return v.GetSet(by, op.GetSet)
	case *fsmpb.Query_CheckLeases:
		return v.CheckLeases(by, op.CheckLeases)
	case *fsmpb.Query_CheckPrincipal:
		return v.checkPrincipal(by, op.CheckPrincipal)
	case *fsmpb.Query_CheckBackup:
		if err := by.Lacks(fsmpb.Verb_BACKUP, ""); err != nil {
			return &fsmpb.QueryResult{Error: err}
		}
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Applied{Applied: v.reader.Applied()}}
	}
	if v.listsOwnKeys(by, q.GetListApiKeys()) {
		return v.listAPIKeys(q.GetListApiKeys(), by.KeyOwner())
	}
	if err := by.Lacks(fsmpb.Verb_ADMIN, ""); err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	return v.answerAdmin(q)
}

func (v *View) answerAdmin(q *fsmpb.Query) *fsmpb.QueryResult {
	switch op := q.Op.(type) {
	case *fsmpb.Query_ListApiKeys:
		return v.listAPIKeys(op.ListApiKeys, "")
	case *fsmpb.Query_ListUsers:
		users, more := v.Users(op.ListUsers.After, int(op.ListUsers.Limit))
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Users{Users: &fsmpb.UserList{Users: users, More: more}}}
	case *fsmpb.Query_ListJoinKeys:
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_JoinKeys{JoinKeys: &fsmpb.JoinKeyList{JoinKeys: v.JoinKeys()}}}
	case *fsmpb.Query_ListAudit:
		return v.listAudit(op.ListAudit)
	}
	return &fsmpb.QueryResult{Error: errcode.Reject(errcode.UpgradeUnfinished)}
}

// readTurns runs queries that read many records one at a time.
type readTurns struct {
	sync.Mutex
	callers [256]sync.Mutex // taken first, by a hash of the caller, so that callers take turns
}

// Take waits for a caller's turn, and returns the function that ends it.
func (t *readTurns) Take(p *fsmpb.Principal) (end func()) {
	hash := crc32.ChecksumIEEE(p.GetApiKey()) ^ crc32.ChecksumIEEE([]byte(p.GetSubject().GetId()))
	own := &t.callers[byte(p.GetUser())+byte(hash)]
	own.Lock()
	t.Lock()
	return func() {
		t.Unlock()
		own.Unlock()
	}
}

// TurnsOf returns the line in which a query that reads much waits for its turn.
func (rd *Reader) TurnsOf(q *fsmpb.Query) *readTurns {
	if q.GetSearchJobs() != nil {
		return &rd.searches
	}
	if ReadsOutput(q) {
		return &rd.outputs
	}
	return &rd.peeks
}

// Look runs a query that waits, and reports whether its wait is over.
func (rd *Reader) Look(q *fsmpb.Query) (result *fsmpb.QueryResult, isOver bool) {
	result = rd.Query(q)
	var m *fsmpb.PeekedMessage
	if found := result.GetPeek().GetMessages(); len(found) > 0 {
		m = found[0]
	}
	switch {
	case q.GetPeekMessages().GetForKey():
		return result, result.Error.GetCode() != errcode.KeyNotTaken && result.Error.GetCode() != errcode.MessageNotFound
	case result.GetSet() != nil:
		return result, result.GetSet().EndedMs != 0
	case m == nil || m.State >= jobstate.Dead:
		return result, true
	case m.KeepS == 0:
		return &fsmpb.QueryResult{Error: errcode.Reject(errcode.NotKept)}, true
	}
	return result, len(result.GetPeek().GetOutput()) > 0
}
