package client

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"
)

// This file keeps programs working that were written for release 0.1. Its deprecated fields are at the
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

// SetRole gives a user the right "admin", or gives an admin "manage *" instead (admins only). The rights
// of a user who already has the role stay as they are. The last admin must stay an admin.
//
// Deprecated: Use SetRights.
func (c *Client) SetRole(ctx context.Context, username string, role Role) error {
	right, ok := map[Role]string{RoleAdmin: adminRight, RoleUser: allQueuesRight}[role]
	if !ok {
		return fmt.Errorf("role %q: use %s or %s", role, RoleAdmin, RoleUser)
	}
	// Nodes of release 0.2 know no roles, so the requests use only rights.
	for u, err := range c.users(ctx) {
		if err != nil || u.Username == username && roleOf(u.Can) == role {
			return err
		}
	}
	return c.SetRights(ctx, username, []string{right})
}

func roleOf(can []string) Role {
	if slices.Contains(can, adminRight) {
		return RoleAdmin
	}
	return RoleUser
}

// withRoles fills Role and APIKeys if the node did not send them.
func (c *Client) withRoles(ctx context.Context, users iter.Seq2[User, error]) iter.Seq2[User, error] {
	return func(yield func(User, error) bool) {
		var keys map[string]int64
		for u, err := range users {
			if err == nil && u.Role == "" {
				if keys == nil {
					keys, err = c.countAPIKeys(ctx)
				}
				u.Role, u.APIKeys = roleOf(u.Can), keys[u.Username]
			}
			if !yield(u, err) || err != nil {
				return
			}
		}
	}
}

// countAPIKeys returns how many API keys each user has created.
func (c *Client) countAPIKeys(ctx context.Context) (map[string]int64, error) {
	created := map[string]int64{}
	for k, err := range c.APIKeys(ctx, "") {
		if err != nil {
			return nil, err
		}
		created[k.CreatedBy]++
	}
	return created, nil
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
