package setting

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// Setting is a number or a switch that clients can set for each queue.
type Setting struct {
	Name    string // in the API
	Seconds bool   // the unit; the names of the protobuf fields then end in _s
	Switch  bool   // true or false in the API, 1 or 0 here
	Fixed   bool   // only a new queue can have it
	Implied bool   // the default is stored as 0, as in queues that are older than the setting
	Retired bool   // the API accepts it without an effect, and no library or command has it
	Min     int64
	Max     int64
	Default int64 // of a new queue
}

// DefaultMaxRetryDelay returns the default of max_retry_delay, which never cuts retry_delay. Both are in seconds.
func DefaultMaxRetryDelay(retryDelay int64) int64 { return max(defaultMaxRetryDelay, retryDelay) }

// MaxFinished returns max_finished, whose default is stored as 0.
func MaxFinished(s *fsmpb.QueueSettings) uint64 {
	return cmp.Or(s.GetMaxFinished(), defaultMaxFinished)
}

// RatePeriod returns rate_period in seconds, whose default is stored as 0.
func RatePeriod(s *fsmpb.QueueSettings) uint32 { return cmp.Or(s.GetRatePeriodS(), defaultRatePeriod) }

// RaisesMaxRetryDelay reports whether a default would cut the retry_delay of an update. Records do not say whether a user has
// chosen a value, so one that equals the default counts as the default.
func RaisesMaxRetryDelay(before *fsmpb.QueueSettings, update *fsmpb.UpdateQueue) bool {
	longest := int64(before.GetMaxRetryDelayS())
	isDefault := longest == DefaultMaxRetryDelay(0) || longest == DefaultMaxRetryDelay(int64(before.GetRetryDelayS()))
	return isDefault && update.MaxRetryDelayS == nil && int64(update.GetRetryDelayS()) > longest
}

// AppTag is the tag that names the App and the language that declare a job type.
const AppTag = "fastqueue.app"

// freshAttemptsLevel is the first level at which every job type of an App gives fresh attempts.
const freshAttemptsLevel = 8

// GivesFreshAttempts reports whether dead letters begin with their first attempt in a queue. They always do in a job type, whose
// max_attempts is meant for its own handler.
func GivesFreshAttempts(s *fsmpb.QueueSettings, level uint32) bool {
	isJobType := slices.ContainsFunc(s.GetTags(), func(t *fsmpb.Tag) bool { return t.GetName() == AppTag })
	return s.GetFreshAttempts() != 0 || isJobType && level >= freshAttemptsLevel
}

// ByName returns a function that looks up the numbers and switches of a queue.
func ByName(settings *fsmpb.QueueSettings) func(name string) int64 {
	return func(name string) int64 { return Named(name).Of(settings) }
}

// Named returns the setting with this name.
func Named(name string) Setting {
	for _, s := range All {
		if s.Name == name {
			return s
		}
	}
	panic("there is no queue setting " + name)
}

// Put stores a value in a message of type All or UpdateQueue.
func (s Setting) Put(m proto.Message, value int64) {
	field := s.field(m)
	if s.Implied && value == s.Default {
		value = 0
	}
	if field.Kind() == protoreflect.Uint32Kind {
		m.ProtoReflect().Set(field, protoreflect.ValueOfUint32(uint32(value)))
		return
	}
	m.ProtoReflect().Set(field, protoreflect.ValueOfUint64(uint64(value)))
}

// Of returns the value in a message of type All.
func (s Setting) Of(m *fsmpb.QueueSettings) int64 {
	value := int64(m.ProtoReflect().Get(s.field(m)).Uint())
	if s.Implied && value == 0 {
		return s.Default
	}
	return value
}

func (s Setting) field(m proto.Message) protoreflect.FieldDescriptor {
	name := s.Name
	if s.Seconds {
		name += "_s"
	}
	return m.ProtoReflect().Descriptor().Fields().ByName(protoreflect.Name(name))
}

// Updated returns a copy of settings with the values that an update contains.
func Updated(settings *fsmpb.QueueSettings, update *fsmpb.UpdateQueue) *fsmpb.QueueSettings {
	next := &fsmpb.QueueSettings{}
	proto.Merge(next, settings)
	for _, s := range All {
		if from := s.field(update); !s.Fixed && update.ProtoReflect().Has(from) {
			next.ProtoReflect().Set(s.field(next), update.ProtoReflect().Get(from))
		}
	}
	if update.DeadLetterQueue != nil {
		next.DeadLetterQueue = *update.DeadLetterQueue
	}
	if update.OnDead != nil {
		next.OnDead = *update.OnDead
	}
	if update.LimitedBy != nil {
		next.LimitedBy = *update.LimitedBy
	}
	if update.Topics != nil {
		next.Topics = update.Topics.Names
	}
	next.Topics = slices.Compact(slices.Sorted(slices.Values(next.Topics)))
	if update.Labels != nil {
		next.Labels = update.Labels.Names
	}
	next.Labels = slices.Compact(slices.Sorted(slices.Values(next.Labels)))
	next.Tags = withTags(next.Tags, update.Tags, update.RemoveTags)
	next.DeployRecord = withTags(next.DeployRecord, nil, update.RemoveTags)
	var empty []string
	for _, a := range update.SqsAttributes {
		if a.Value == "" {
			empty = append(empty, a.Name)
		}
	}
	next.SqsAttributes = withTags(next.SqsAttributes, update.SqsAttributes, empty)
	return next
}

// withTags adds tags to others, removes some by their names, and sorts the rest.
func withTags(tags, added []*fsmpb.Tag, removed []string) []*fsmpb.Tag {
	byName := map[string]*fsmpb.Tag{}
	for _, t := range slices.Concat(tags, added) {
		byName[t.GetName()] = t
	}
	for _, name := range removed {
		delete(byName, name)
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b *fsmpb.Tag) int { return strings.Compare(a.GetName(), b.GetName()) })
}

// Contradiction returns an error if settings do not fit together, or if a queue has too many tags.
func Contradiction(s *fsmpb.QueueSettings) *fsmpb.Error {
	if s.GetFifo() == 0 && (s.GetDeduplicateContent() != 0 || s.GetDeduplicatePerGroup() != 0) {
		return errcode.Reject(errcode.OnlyFIFO)
	}
	if s.GetOnDead() != "" && s.DeadLetterQueue != "" {
		return errcode.Reject(errcode.OnDeadConflict)
	}
	if len(s.GetLabels()) > limits.MaxLabels { // nodes check it before
		return errcode.Reject(errcode.Invalid)
	}
	if err := cmp.Or(UnfitForTopic(s), UnfitForLimiter(s)); err != nil {
		return err
	}
	if retention := s.GetRetentionS(); retention > 0 && s.GetDelayS() >= retention {
		return &fsmpb.Error{Code: errcode.QueueDelayTooLong, Count: uint64(s.GetDelayS()), Limit: uint64(retention)}
	}
	for _, limited := range []struct {
		code         string
		count, limit int
	}{
		{errcode.TooManyTopics, len(s.GetTopics()), limits.MaxTopics},
		{errcode.TooManyTags, len(s.GetTags()), limits.MaxTags},
		{errcode.TagsTooLong, tagBytes(s.GetTags()), limits.MaxTagBytes},
		{errcode.RecordTooLong, len(s.GetDeployRecord()), limits.MaxRecordEntries},
		{errcode.RecordTooLong, tagBytes(s.GetDeployRecord()), limits.MaxRecordBytes},
		{errcode.AttributesTooLong, tagBytes(s.GetSqsAttributes()), limits.MaxSQSAttributeBytes},
	} {
		if limited.count > limited.limit {
			return &fsmpb.Error{Code: limited.code, Count: uint64(limited.count), Limit: uint64(limited.limit)}
		}
	}
	return nil
}

func tagBytes(tags []*fsmpb.Tag) (n int) {
	for _, t := range tags {
		n += len(t.Name) + len(t.Value)
	}
	return n
}
