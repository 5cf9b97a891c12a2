package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/fastqueue/fastqueue/internal/since"
)

// jobsLevel is the level of a cluster of version 0.4.
const jobsLevel = 3

// workflowLevel is the level of a cluster of version 0.5.
const workflowLevel = 4

// rollbackLevel is the level of a cluster of version 0.6.
const rollbackLevel = 5

// editionLevel is the level of a cluster of version 0.7.
const editionLevel = 6

// tooOld turns an error into the one that new nodes return during an upgrade.
func (e *Error) tooOld(detail string) *Error {
	e.Status, e.Code, e.Detail = http.StatusConflict, CodeUpgradeUnfinished, detail+". Install the same version on all nodes, and wait until the level has risen."
	return e
}

// explainUnknownPath turns the error of a node that does not know a path into CodeUpgradeUnfinished.
func explainUnknownPath(err error, action string) error {
	if e, ok := errors.AsType[*Error](err); ok && e.Code == "not_found" {
		return e.tooOld("The node is too old to " + action)
	}
	return err
}

// unknownField finds the fields from jobsLevel on in the error of an older node. For those of level 2, callers rely
// on CodeInvalid.
var unknownField = regexp.MustCompile(`\b(IfExists|Ended|Overflow|SentAfter|WaitName|SinceBefore|SinceAfter|Explain) is not a field of`)

// explainUnknownField turns the error of a node that does not know a field into CodeUpgradeUnfinished.
func explainUnknownField(e *Error) {
	if e.Code != CodeInvalid {
		return
	}
	if match := unknownField.FindStringSubmatch(e.Detail); match != nil {
		_ = e.tooOld("The cluster is too old for " + match[1])
	}
	if strings.Contains(e.Detail, "IfExists must be ignore, replace or update") {
		_ = e.tooOld(strings.TrimSuffix(e.Detail, ".") + ". The cluster is too old for once and signal")
	}
}

// requireSettings fails if the cluster would ignore one of the settings of a queue in a body. Those of level 2 are
// reported afterwards, by reportIgnored.
func (c *Client) requireSettings(ctx context.Context, body []byte) error {
	var settings map[string]jsontext.Value
	if err := json.Unmarshal(body, &settings); err != nil {
		return fmt.Errorf("request: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if level := since.Setting[name]; level >= jobsLevel {
			if err := c.requireLevel(ctx, level, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// withoutNewDefaults leaves out edition 1, which older clusters follow but reject as a setting.
func (s QueueSettings) withoutNewDefaults() QueueSettings {
	if s.Edition == 1 {
		s.Edition = 0
	}
	return s
}

// dropNewDefaults removes the defaults of the settings of editionLevel from an update, unless a queue
// can have other values. A program that copies QueueDetails through JSON gives them without knowing them.
func (c *Client) dropNewDefaults(ctx context.Context, u *QueueUpdate) error {
	if u.Edition != nil && *u.Edition == 0 { // A node of version 0.6 reports no edition.
		u.Edition = nil
	}
	isFirstEdition := u.Edition != nil && *u.Edition == 1
	isUnlimited := u.LimitedBy != nil && *u.LimitedBy == ""
	if !isFirstEdition && !isUnlimited {
		return nil
	}
	if err := c.requireLevel(ctx, editionLevel, "edition"); !hasCode(err, CodeUpgradeUnfinished) {
		return err
	}
	if isFirstEdition {
		u.Edition = nil
	}
	if isUnlimited {
		u.LimitedBy = nil
	}
	return nil
}

// requireRepairs fails if the cluster is too old for an option of a cancel or retry.
func (c *Client) requireRepairs(ctx context.Context, force, keepSignals bool, redoCalls *[]string) error {
	switch {
	case force:
		return c.requireLevel(ctx, rollbackLevel, "Force")
	case keepSignals:
		return c.requireLevel(ctx, rollbackLevel, "KeepSignals")
	case redoCalls != nil:
		return c.requireLevel(ctx, rollbackLevel, "RedoCalls")
	}
	return nil
}

// requireLevel fails unless the cluster has a level, which never falls. One node can lag, so only a fresh view says no.
func (c *Client) requireLevel(ctx context.Context, level uint32, feature string) error {
	for _, view := range []func(context.Context) (Cluster, error){c.Cluster, c.ClusterNow} {
		if c.level.Load() < level {
			v, err := view(ctx)
			if err != nil {
				return err
			}
			if v.Level >= level {
				c.level.Store(v.Level)
			}
		}
	}
	if c.level.Load() < level {
		return (&Error{Outcome: NotApplied}).tooOld("The cluster is too old for " + feature)
	}
	return nil
}
