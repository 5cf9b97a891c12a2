package client

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// This file keeps programs working that were written for release 5412592. Its deprecated fields are at the
// end of Config, WorkerOptions, User, Cluster and Member.

// Role is a summary of the rights of a user.
//
// Deprecated: Use User.Can and SetRights.
type Role string

const (
	// RoleUser is every user who is not an admin.
	//
	// Deprecated: Use rights such as "manage *".
	RoleUser Role = "user"
	// RoleAdmin can also manage users and the cluster.
	//
	// Deprecated: Use the right "admin".
	RoleAdmin Role = "admin"
)

const (
	adminRight     = "admin"
	allQueuesRight = "manage *"
)

// SetRole replaces the rights of a user (admins only): by "admin" for RoleAdmin, and by "manage *" for
// RoleUser. The last admin must stay an admin.
//
// Deprecated: Use SetRights.
func (c *Client) SetRole(ctx context.Context, username string, role Role) error {
	// Nodes of release 2e21edc know no roles, so the request has rights.
	switch role {
	case RoleAdmin:
		return c.SetRights(ctx, username, []string{adminRight})
	case RoleUser:
		return c.SetRights(ctx, username, []string{allQueuesRight})
	}
	return fmt.Errorf("role %q: use %s or %s", role, RoleAdmin, RoleUser)
}

// withRole derives the role from the rights if the node did not send it.
func (u User) withRole() User {
	switch {
	case u.Role != "":
	case slices.Contains(u.Can, adminRight):
		u.Role = RoleAdmin
	default:
		u.Role = RoleUser
	}
	return u
}

// withAge fills AgeMs if the node did not send it.
func (v Cluster) withAge() Cluster {
	if v.AgeMs == 0 {
		v.AgeMs = v.LeaderLastContactMs
	}
	return v
}

// Visibility is the new remaining time of a lease.
//
// Deprecated: Use ChangeVisibility.
type Visibility struct {
	ReceiptHandle string
	Timeout       time.Duration // whole seconds, at most 12 hours; 0 ends the lease at once
}

// ChangeVisibilityBatch changes up to MaxBatch leases with one request, and returns the results in the
// order of the changes.
//
// Deprecated: Use ChangeVisibility, whose concurrent calls share requests.
func (c *Client) ChangeVisibilityBatch(ctx context.Context, queue string, changes []Visibility) ([]EntryResult, error) {
	entries := make([]entry, len(changes))
	for i, v := range changes {
		e, err := newEntry("ReceiptHandle", v.ReceiptHandle)
		if err != nil {
			return nil, err
		}
		entries[i] = e.withNumber("VisibilityTimeout", seconds(v.Timeout))
	}
	return c.batch(ctx, operation{queue, changeVisibility, true}, "", entries)
}

// retryTimeout returns RetryTimeout, or Patience without it.
func (c *Config) retryTimeout() time.Duration {
	if c.RetryTimeout != 0 {
		return c.RetryTimeout
	}
	return c.Patience
}

// batchOf limits the number of messages of a receive to Batch.
func (o *WorkerOptions) batchOf(wanted int) int {
	if o.Batch > 0 {
		return min(wanted, o.Batch)
	}
	return wanted
}

// withBackoff lets Backoff choose the delay of a failed attempt, unless the job has decided itself.
func (o *WorkerOptions) withBackoff(r ReturnOptions, d *Delivery) ReturnOptions {
	if o.Backoff != nil && r.Delay == nil && !r.Dead {
		r.Delay = new(max(0, o.Backoff(d.ReceiveCount())))
	}
	return r
}
