package httpd

import (
	"cmp"
	"context"
	"slices"

	dto "github.com/prometheus/client_model/go"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// This file keeps programs working that were written for release 0.1. openapi.yaml marks these parts as deprecated.

// The roles of a user. Admins have the right admin.
const (
	roleAdmin = "admin"
	roleUser  = "user"
)

func roleOf(can rights) string {
	if fsm.Allows(can, fsmpb.Verb_ADMIN, "") {
		return roleAdmin
	}
	return roleUser
}

// allQueues are the rights of the role user, and of a key that an admin creates without naming any.
func allQueues() rights { return rights{{Verb: fsmpb.Verb_MANAGE, Pattern: fsm.AnyQueue}} }

// setRole changes the rights of a user only if the role changes. So the role user never adds to rights that an admin has limited.
func setRole(ctx context.Context, r *request, in userChange) (any, error) {
	role, name := *in.Role, r.param("name")
	switch {
	case in.Can != nil:
		return nil, apierror.Invalid("role", "not be given with can")
	case role != roleAdmin && role != roleUser:
		return nil, apierror.Invalid("role", "be %s or %s", roleAdmin, roleUser)
	case !decode.IsUserName(name):
		return nil, &fsm.Error{Code: fsm.CodeUserNotFound}
	}
	if err := r.verifyAdmin(ctx, "set_rights", name); err != nil {
		return nil, err
	}
	u, err := findUser(ctx, r.caller.Read, name)
	if err != nil {
		return nil, err
	}
	if roleOf(u.GetCan()) != role {
		set := &fsmpb.SetRights{Name: name, Can: allQueues()}
		if role == roleAdmin {
			set.Can = rights{adminRight}
		}
		result, err := r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_SetRights{SetRights: set}})
		if err != nil {
			return nil, err
		}
		u = result.GetUser()
	}
	return rightsOf{Username: name, Can: u.GetCan(), Role: role}, nil
}

// findUser returns a user to everyone, so check the rights of the caller first.
func findUser(ctx context.Context, read reader, name string) (*fsmpb.User, error) {
	result, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetUser{GetUser: &fsmpb.GetUser{Name: name}}})
	return result.GetUser(), err
}

// impliedKeyRights returns the rights of a key without can. Other callers than admins get none, which asks the state machine
// for a key that they own.
func impliedKeyRights(ctx context.Context, r *request) (rights, error) {
	err := r.caller.Verify(ctx, adminRight)
	if fsm.HasCode(err, fsm.CodeForbidden) {
		return nil, nil
	}
	return allQueues(), err
}

// creatorIn returns the user of ?created_by or ?username. They differ only in that the second must exist.
func creatorIn(p parameters) (string, error) {
	if p.Has("username") && p.Has("created_by") {
		return "", apierror.Invalid("username", "not be given with created_by")
	}
	return cmp.Or(p.Get("username"), p.Get("created_by")), nil
}

// checkKeyOf returns an error unless the user of ?username, if there is one, has created a key. That never changes, so it still
// holds when the key is deleted.
func checkKeyOf(ctx context.Context, r *request, id uint64) error {
	name := r.http.URL.Query().Get("username")
	if name == "" {
		return nil
	}
	if !decode.IsUserName(name) {
		return &fsm.Error{Code: fsm.CodeUserNotFound}
	}
	result, err := r.caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListApiKeys{ListApiKeys: &fsmpb.ListAPIKeys{After: id - 1, Limit: 1, CreatedBy: name}}})
	if fsm.HasCode(err, fsm.CodeForbidden) {
		return cmp.Or(r.caller.Authorize(ctx, adminRight, "delete_api_key", ""), err) // for the audit trail
	}
	if keys := result.GetApiKeys().GetApiKeys(); err != nil || len(keys) == 1 && keys[0].GetId() == id {
		return err
	}
	if _, err := findUser(ctx, r.caller.Read, name); err != nil {
		return err
	}
	return &fsm.Error{Code: fsm.CodeAPIKeyNotFound, Detail: "This user has no API key with this ID."}
}

// preferHandle ignores the MessageId of a DeleteMessage that also has a ReceiptHandle.
func preferHandle(d *wire.Deletion) {
	if d.Handle != "" {
		d.MessageID = ""
	}
}

// clusterView is the response to GET /v1/cluster.
type clusterView struct {
	cluster.View
	AgeMs int64 `json:"age_ms"`
}

func viewOfCluster(v cluster.View) clusterView { return clusterView{v, v.LeaderLastContactMs} }

// oldMetricNames has the earlier names of metrics.
var oldMetricNames = map[string]string{
	"fastqueue_node_ready":                            "fastqueue_node_up",
	"fastqueue_disk_reserve_bytes":                    "fastqueue_disk_limit_bytes",
	"fastqueue_queue_max_length":                      "fastqueue_queue_limit_messages",
	"fastqueue_queue_long_polls":                      "fastqueue_queue_waiters",
	"fastqueue_command_retries_total":                 "fastqueue_repeated_commands_total",
	"fastqueue_command_retries_already_applied_total": "fastqueue_repeated_commands_remembered_total",
}

// withOldNames adds a copy of each metric that had another name.
func withOldNames(families []*dto.MetricFamily) []*dto.MetricFamily {
	all := slices.Clone(families)
	for _, f := range families {
		if old, ok := oldMetricNames[f.GetName()]; ok {
			all = append(all, &dto.MetricFamily{Name: &old, Help: new("Deprecated: use " + f.GetName() + "."), Type: f.Type, Metric: f.Metric})
		}
	}
	return all
}
