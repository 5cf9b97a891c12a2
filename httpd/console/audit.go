package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/audit"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// record is an entry of the audit trail in words.
type record struct {
	*fsmpb.AuditRecord
	What, Where string
}

var auditWords = map[string]string{
	"create_queue": "created the queue", "update_queue": "changed the queue", "delete_queue": "deleted the queue", "purge": "purged the queue",
	"pause_queue": "paused the queue", "resume_queue": "resumed the queue", "pause_schedule": "paused a schedule", "resume_schedule": "resumed a schedule",
	"pause_task": "paused a task", "resume_task": "resumed a task", "stop_message": "stopped a job",
	"delete_messages": "deleted messages", "return_messages": "returned messages",
	"erase": "began an erasure", "erase_jobs": "erased jobs",
	"delete_by_filter": "deleted messages by a filter", "return_by_filter": "returned messages by a filter",
	"stop_by_filter": "stopped jobs by a filter", "rerun_by_filter": "reran finished jobs by a filter",
	"edit_messages": "retried jobs with another body", "rerun_messages": "reran finished jobs",
	"update_task": "changed a task", "cancel_task": "cancelled a task", "cancel_set": "deleted a set and cancelled its jobs",
	"create_schedule": "created a schedule", "update_schedule": "changed a schedule", "delete_schedule": "deleted a schedule", "run_schedule": "ran a schedule",
	"create_user": "created a user", "delete_user": "deleted a user", "set_rights": "changed rights", "reset_password": "reset a password",
	"create_api_key": "created a key", "update_api_key": "changed a key", "delete_api_key": "revoked a key",
	"revoke_sqs_credential": "switched SQS off for a key", "put_issuer": "saved a trusted issuer", "delete_issuer": "deleted a trusted issuer",
	"create_cluster": "started with its first node", "new_leader": "elected a leader", "join": "added or updated a node", "leave": "removed a node",
	"remove_member": "asked to remove a node", "transfer_leadership": "asked for another leader", "raise_level": "enabled the features of a new level",
	"put_quota": "set a quota", "delete_quota": "deleted a quota", "trim_finished": "removed finished jobs to free disk space",
	"pause_cluster":     "paused the cluster",
	"resume_cluster":    "ended the pause after the restore",
	"create_join_token": "created a join token", "revoke_join_token": "revoked a join token", "rotate_keys": "rotated the keys", "backup": "made a backup",
}

var rightWords = strings.NewReplacer("granted=", "granted ", "revoked=", "revoked ")

// auditAction is a choice in the filter of the audit trail.
type auditAction struct{ Name, Words string }

// AuditActions returns the actions in the order of their words.
func (p *page) AuditActions() (all []auditAction) {
	for name, words := range auditWords {
		all = append(all, auditAction{name, words})
	}
	slices.SortFunc(all, func(a, b auditAction) int { return cmp.Compare(a.Words, b.Words) })
	return all
}

// audit returns the newest records. Users who are not admins get none.
func (p *page) audit(query *fsmpb.ListAudit) (records []record, err error) {
	if p.Lacks("admin", "") != "" {
		return nil, nil
	}
	query.Newest = true
	found, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_ListAudit{ListAudit: query}})
	for _, r := range found.GetAudit().GetRecords() {
		one := record{r, cmp.Or(auditWords[r.Action], strings.ReplaceAll(r.Action, "_", " ")), r.Target}
		isSaid := strings.HasPrefix(r.Action, "pause") || strings.HasPrefix(r.Action, "resume") || r.Action == "revoke_sqs_credential"
		if len(r.Changes) > 0 && !isSaid {
			one.What += ": " + rightWords.Replace(strings.Join(r.Changes, ", "))
		}
		for _, m := range p.Cluster.Members {
			if m.ID == r.Target {
				one.Where = m.Name
			}
		}
		records = append(records, one)
	}
	return records, err
}

// auditFilter selects records. Zero values are no conditions.
type auditFilter struct {
	audit.Filter
	By, Queue        string
	Job              uint64
	SinceMS, UntilMS int64
	BeforeID         uint64
}

func (f *auditFilter) matches(r record) bool {
	return f.Matches(r.AuditRecord) && (f.By == "" || r.By == f.By) && (f.Queue == "" || r.OfQueue && r.Target == f.Queue) &&
		(f.Job == 0 || slices.Contains(r.Jobs, f.Job)) && (f.UntilMS == 0 || r.TimeMs <= f.UntilMS)
}

// searchAudit returns a page of matching records, newest first. It filters them itself, because
// a filtered query does not say how far it has searched.
func (p *page) searchAudit(f auditFilter) (found []record, err error) {
	for {
		records, err := p.audit(&fsmpb.ListAudit{After: f.BeforeID, Limit: queryItems})
		for _, r := range records {
			if r.TimeMs < f.SinceMS || len(found) == pageRows {
				return found, nil
			}
			if f.BeforeID = r.Id; f.matches(r) {
				found = append(found, r)
			}
		}
		if len(records) < queryItems {
			return found, err
		}
	}
}

// auditTable returns the records that the parameters of the page select, or what is wrong with them.
func (p *page) auditTable() (trail table[record], problem string, err error) {
	text := func(name string) string { return strings.TrimSpace(p.Query.Get(name)) }
	f := auditFilter{By: text("by"), Queue: text("queue")}
	f.Filter = audit.Filter{Action: text("action"), User: text("user"), Key: whole(strings.TrimPrefix(text("key"), "#"))}
	if f.Key == 0 && text("key") != "" {
		return trail, "Enter the number of a key, which each of its records shows.", nil
	}
	starts := p.Query["before"] // of this page and the earlier ones
	if last := len(starts) - 1; last >= 0 {
		f.BeforeID, trail.Previous = whole(starts[last]), p.With(append(each("before", starts[:last]), "before", "")...)
	}
	for name, ms := range map[string]*int64{"since": &f.SinceMS, "until": &f.UntilMS} {
		if at, err := pastTime(text(name), p.Now, false); err == nil && text(name) != "" {
			*ms = at.UnixMilli()
		} else if text(name) != "" {
			return trail, "Enter a time such as 14:30 or 2026-12-17 03:15, or an age such as 2h.", nil
		}
	}
	if trail.Rows, err = p.searchAudit(f); len(trail.Rows) == pageRows {
		trail.Next = p.With(append(each("before", starts), "before", fmt.Sprint(trail.Rows[pageRows-1].Id))...)
	}
	return trail, "", err
}
