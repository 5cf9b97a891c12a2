package fsm

import (
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

// The model hashes its own copies of the objects, so a replica accepts a version only if it has the same settings.

func isOutdated(ifVersion, current string) bool { return ifVersion != "" && ifVersion != current }

// versionOf returns the version of an object, which can be missing.
func versionOf[T any](object *T, of func(*T) string) string {
	if object == nil {
		return versions.None
	}
	return of(object)
}

func (q *modelQueue) version() string { return versions.OfQueue(q.settings, q.topics) }

func quotaVersion(t *fsmpb.Quota) string {
	return versions.OfQuota(&fsmpb.QuotaInfo{Prefix: t.Prefix, MaxBytes: t.MaxBytes, MaxObjects: t.MaxObjects, Full: t.Full})
}

// ifVersion draws the condition of an update. Commands before it in the same log entry can outdate the current version.
func (s *speaker) ifVersion(t *rapid.T, current string) string {
	if s.model.level < versions.Level {
		return ""
	}
	return one(t, "if_version", []string{current, "", "", current, versions.None, ""})
}
