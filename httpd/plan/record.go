package plan

import (
	"maps"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/setting"
)

// These tags of a queue record what earlier plans have done. The cluster stores all but appTag in the field deploy_record
// (fsm/setting/deploy_record.go).
const (
	appTag    = setting.AppTag      // the App and language that declare a job type
	pausedTag = setting.PausedEntry // sync has paused the schedule, so a sync may resume it
	stateTag  = setting.StateEntry  // one of the states below. A queue without it has no record of its settings

	// endedTag and a topic say that a sync has ended the subscription, so only a sync restores it. The value is a number that
	// rises with each such sync.
	endedTag = setting.EndedEntry

	// settingTag and a name say that the code has declared this setting. The value is the one that a plan has written.
	// It is empty if there is none, or if the setting has been reset since.
	settingTag = setting.SettingEntry
	topicsTag  = settingTag + "topics"
	addedTag   = settingTag + "added_topic" // A sender or worker has added this subscription since the last sync.
)

const (
	created = "created" // by a sender or worker, and no sync has seen it
	synced  = "synced"
	removed = "removed" // a sync has found no declaration
)

// AppTag is the tag that names the App of a job type.
const AppTag = appTag

// TopicTag returns the tag of the topics that an App declares. Its parts in several languages can share a topic.
// The value is empty, or removed while other programs still subscribe to a topic that the App no longer declares.
func TopicTag(app string) string { return settingTag + "topic_of." + app }

// withRecordsAsTags returns a copy in which the record of each queue is among its tags, as it is in requests.
func withRecordsAsTags(c *Cluster) *Cluster {
	merged := *c
	merged.Queues = maps.Clone(c.Queues)
	for name, q := range c.Queues {
		if len(q.Record) > 0 {
			whole := *q
			whole.Tags = maps.Clone(q.Record)
			maps.Copy(whole.Tags, q.Tags)
			merged.Queues[name] = &whole
		}
	}
	return &merged
}

// record returns the tags for the declared settings of a queue that will have the settings after.
func (q *Queue) record(after Fields) map[string]string {
	tags, defaults := map[string]string{}, Defaults(q.defaults(), "", q.number)
	for _, s := range settings {
		_, hasDefault := defaults[s.name]
		if value := q.Settings[s.name]; value != nil && !(hasDefault && q.isWhole()) { // every sync writes those
			if tags[settingTag+s.name] = ""; isSame(value, s.in(after)) {
				tags[settingTag+s.name] = recorded(value)
			}
		}
	}
	if len(q.Topics) > 0 && !q.isWhole() {
		tags[topicsTag] = ""
	}
	if q.isOwnTopic() {
		tags[TopicTag(q.App)] = ""
	}
	return tags
}

// recorded returns the text for the value of a setting. In a list, order and repeats mean nothing.
func recorded(value any) string {
	list, isList := value.([]any)
	if !isList {
		return strings.Trim(shown(value), `"`)
	}
	names := make([]string, len(list))
	for i, name := range list {
		names[i], _ = name.(string)
	}
	return strings.Join(union(names), ",")
}

func isSame(a, b any) bool { return recorded(a) == recorded(b) }

func (q *LiveQueue) hasTag(name string) bool {
	_, ok := q.Tags[name]
	return ok
}

// update collects the changes of one request.
type update struct {
	have       *LiveQueue
	fields     Fields
	lines      []string // nothing: only the record changes
	tags       map[string]string
	removeTags []string
}

func newUpdate(have *LiveQueue) *update {
	return &update{have: have, fields: Fields{}, tags: map[string]string{}}
}

func (u *update) set(s queueSetting, value any) {
	if from := s.in(u.have.Settings); !isSame(from, value) {
		u.fields[s.name], u.lines = value, append(u.lines, s.line(from, value))
	}
}

func (u *update) tag(name, value string) {
	if !u.have.hasTag(name) || u.have.Tags[name] != value {
		u.tags[name] = value
	}
}

func (u *update) untag(name string) {
	if u.have.hasTag(name) {
		u.removeTags = append(u.removeTags, name)
	}
}

// dropRecordWithoutRoom gives up the record of the settings if the queue needs the room for other tags.
func (u *update) dropRecordWithoutRoom() {
	after := map[string]string{}
	maps.Copy(after, u.have.Tags)
	maps.DeleteFunc(after, func(name, _ string) bool { return slices.Contains(u.removeTags, name) })
	if maps.Copy(after, u.tags); haveRoom(after) {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if name == stateTag || strings.HasPrefix(name, settingTag) {
			delete(u.tags, name)
			u.untag(name)
		}
	}
}

func haveRoom(tags map[string]string) bool {
	size := 0
	for name, value := range tags {
		size += len(name) + len(value)
	}
	return len(tags) <= limits.MaxTags && size <= limits.MaxTagBytes
}

// after returns the settings that the queue will have.
func (u *update) after() Fields {
	after := maps.Clone(u.have.Settings)
	maps.Copy(after, u.fields)
	return after
}

// request returns nil if nothing changes.
func (u *update) request() Fields {
	fields := maps.Clone(u.fields)
	if len(u.tags) > 0 {
		fields["tags"] = u.tags
	}
	// A file can name a tag of the record.
	if gone := slices.DeleteFunc(slices.Clone(u.removeTags), func(name string) bool { _, ok := u.tags[name]; return ok }); len(gone) > 0 {
		fields["remove_tags"] = gone
	}
	if len(fields) == 0 {
		return nil
	}
	return fields
}
