package setting

import (
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// The planner (httpd/plan) keeps a record of earlier deploys in each queue. Commands write its entries as tags with reserved names,
// which works at every level and lets exported files name them. From RecordLevel on, the state machine stores these tags in a field
// of their own, so the record and the tags of users do not take each other's room.

// RecordLevel is the first level whose queues have the field deploy_record.
const RecordLevel = 8

// The names of the record's entries, or their starts. httpd/plan/record.go explains them.
const (
	StateEntry   = "fastqueue.state"
	EndedEntry   = "fastqueue.ended."
	PausedEntry  = "fastqueue.paused"
	SettingEntry = "fastqueue.setting."
)

// IsRecordEntry reports whether the name of a tag is reserved for the record.
func IsRecordEntry(name string) bool {
	return name == StateEntry || strings.HasPrefix(name, EndedEntry) || strings.HasPrefix(name, PausedEntry) ||
		strings.HasPrefix(name, SettingEntry)
}

// SeparateRecord moves the entries of the record out of the tags, if the level has the field for them. It changes and returns s.
func SeparateRecord(s *fsmpb.QueueSettings, level uint32) *fsmpb.QueueSettings {
	if level < RecordLevel {
		return s
	}
	var tags, entries []*fsmpb.Tag
	for _, t := range s.Tags {
		if IsRecordEntry(t.GetName()) {
			entries = append(entries, t)
		} else {
			tags = append(tags, t)
		}
	}
	s.Tags, s.DeployRecord = tags, withTags(s.DeployRecord, entries, nil)
	return s
}
