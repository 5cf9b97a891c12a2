package audit

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Filter selects records. Zero values are no conditions.
type Filter struct {
	Action string
	Key    uint64 // the ID of an API key that has sent the request, or is its target
	User   string // the same for the name of a user
}

// userActions have a user as their target.
var userActions = []string{"create_user", "delete_user", "set_rights", "reset_password"}

// Matches reports whether a record meets all conditions.
func (f Filter) Matches(r *fsmpb.AuditRecord) bool {
	hasKey := f.Key == 0 || r.ApiKey == f.Key || r.TargetKey == f.Key
	isByUser := r.By == f.User && r.ApiKey == 0
	isAboutUser := r.Target == f.User && slices.Contains(userActions, r.Action)
	return (f.Action == "" || r.Action == f.Action) && hasKey && (f.User == "" || isByUser || isAboutUser)
}
