package audit

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

// A change is "name=value", or only a name if the value is long or secret.

// RightChanges returns the rights that a new list grants and revokes.
func RightChanges(old, next []*fsmpb.Right) (changes []string) {
	add := func(name string, these, except []*fsmpb.Right) {
		for _, r := range these {
			isSame := func(other *fsmpb.Right) bool { return other.Verb == r.Verb && other.Pattern == r.Pattern }
			if !slices.ContainsFunc(except, isSame) {
				changes = append(changes, name+"="+rights.Text(r))
			}
		}
	}
	add("granted", next, old)
	add("revoked", old, next)
	return changes
}

// KeyChanges returns what an update changes in an API key, which can be nil.
func KeyChanges(old *fsmpb.APIKey, c *fsmpb.UpdateAPIKey) (changes []string) {
	if len(c.Can) > 0 {
		changes = RightChanges(old.GetCan(), c.Can)
	}
	if c.ExpiresInDays != nil {
		changes = append(changes, fmt.Sprint("expires_in_days=", *c.ExpiresInDays))
	}
	if c.NoSqs && !old.GetNoSqs() {
		changes = append(changes, "sqs=false")
	}
	return changes
}

// QuotaChanges returns the fields that a command writes.
func QuotaChanges(c *fsmpb.PutQuota) []string {
	return differences(&fsmpb.PutQuota{}, c, "max_bytes", "max_objects", "full")
}

// ScheduleChanges returns the differences between two versions of a schedule.
func ScheduleChanges(old, next *fsmpb.Schedule) []string {
	return differences(old, next, "cron", "time_zone", "queue", "message", "paused")
}

// IssuerChanges returns the differences between a stored issuer, which can be nil, and its next version.
func IssuerChanges(old, next *fsmpb.Issuer) []string {
	changes := differences(old, next, "url", "audience", "name_claim", "kubernetes", "login", "scopes")
	isSameRule := func(a, b *fsmpb.IssuerRule) bool { // a new rule has no ID yet
		return proto.Equal(&fsmpb.IssuerRule{Claims: a.Claims, Can: a.Can}, &fsmpb.IssuerRule{Claims: b.Claims, Can: b.Can})
	}
	if !slices.EqualFunc(old.GetRules(), next.Rules, isSameRule) {
		changes = append(changes, "rules")
	}
	if old.GetCa() != next.Ca {
		changes = append(changes, "ca")
	}
	if next.ClientSecret != nil && old.GetClientSecret() != *next.ClientSecret {
		changes = append(changes, "client_secret")
	}
	return changes
}

// differences compares some fields of two messages of one type. Lists and messages have only their names.
func differences(old, next proto.Message, names ...protoreflect.Name) (changes []string) {
	before, after := old.ProtoReflect(), next.ProtoReflect()
	for _, name := range names {
		switch f := after.Descriptor().Fields().ByName(name); {
		case before.Has(f) == after.Has(f) && (!after.Has(f) || before.Get(f).Equal(after.Get(f))):
		case f.IsList() || f.Message() != nil:
			changes = append(changes, string(name))
		default:
			changes = append(changes, fmt.Sprintf("%s=%v", name, after.Get(f).Interface()))
		}
	}
	return changes
}
