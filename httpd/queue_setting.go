package httpd

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/console"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/plan"
)

// queueSettings are the settings in a request.
type queueSettings struct {
	numbers         map[string]*decode.Integer // by the names in fsm.QueueSettings
	switches        map[string]**bool
	deadLetterQueue *string
	onDead          *string
	limitedBy       *string
	tags            tags
	sqsAttributes   tags
	topics          *decode.BoundedList[string]
	labels          *decode.BoundedList[string]
}

// object returns the JSON of the settings, whose members point into q.
func (q *queueSettings) object() object {
	o := object{{"dead_letter_queue", &q.deadLetterQueue}, {"tags", &q.tags}, {"sqs_attributes", &q.sqsAttributes}, {"topics", &q.topics}}
	o = append(o, member{"on_dead", &q.onDead}, member{"limited_by", &q.limitedBy}, member{"labels", &q.labels})
	q.numbers, q.switches = map[string]*decode.Integer{}, map[string]**bool{}
	for _, s := range fsm.QueueSettings {
		if s.Switch {
			q.switches[s.Name] = new(*bool)
			o = append(o, member{s.Name, q.switches[s.Name]})
		} else {
			q.numbers[s.Name] = new(decode.Integer)
			o = append(o, member{s.Name, q.numbers[s.Name]})
		}
	}
	return o
}

// given returns what the request has for a setting. A switch is 1 or 0, as in the state machine.
func (q *queueSettings) given(s fsm.QueueSetting) decode.Integer {
	if !s.Switch {
		return *q.numbers[s.Name]
	}
	on := *q.switches[s.Name]
	i := decode.Integer{Given: on != nil, Valid: true}
	if on != nil && *on {
		i.Value = 1
	}
	return i
}

// put checks the settings and adds the numbers and switches to a command. A new queue gets the defaults of missing ones.
func (q *queueSettings) put(command proto.Message, isNew bool) error {
	for _, setting := range fsm.QueueSettings {
		if setting.Name == "max_retry_delay" {
			setting.Default = fsm.DefaultMaxRetryDelay(q.numbers["retry_delay"].Value)
		}
		value, err := q.given(setting).Between(setting.Name, setting.Min, setting.Max, setting.Default)
		if least := int64(fsm.MinRetention.Seconds()); setting.Name == "retention" && !q.given(setting).Quoted && (err != nil || value > 0 && value < least) {
			return apierror.Invalid("retention", "be 0, so that messages never expire, or a whole number of seconds from %d to %d", least, setting.Max)
		}
		if least := int64(fsm.MinIdle.Seconds()); setting.Name == "delete_when_idle" && !q.given(setting).Quoted && (err != nil || value > 0 && value < least) {
			return apierror.Invalid("delete_when_idle", "be 0, so that the queue is permanent, or a whole number of seconds from %d to %d", least, setting.Max)
		}
		if err != nil {
			return err
		}
		if isNew || q.given(setting).Given {
			setting.Put(command, value)
		}
	}
	if q.deadLetterQueue != nil && *q.deadLetterQueue != "" && !decode.IsQueueName(*q.deadLetterQueue) {
		return apierror.Invalid("dead_letter_queue", "be empty, or the name of a queue, %s", decode.QueueNameRule)
	}
	if q.onDead != nil && *q.onDead != "" && !decode.IsQueueName(*q.onDead) {
		return apierror.Invalid("on_dead", "be empty, or the name of a queue, %s", decode.QueueNameRule)
	}
	if q.limitedBy != nil && *q.limitedBy != "" && !decode.IsQueueName(*q.limitedBy) {
		return apierror.Invalid("limited_by", "be empty, or the name of a limiter, %s", decode.QueueNameRule)
	}
	if err := checkQueueNames("topics", q.topicList().GetNames()); err != nil {
		return err
	}
	if err := checkLabels(q.labelList().GetNames()); err != nil {
		return err
	}
	if err := checkTags(q.tags); err != nil {
		return err
	}
	return checkSQSAttributes(q.sqsAttributes)
}

// newQueue is a request to create a queue.
type newQueue struct {
	name, defaults string
	queueSettings
}

func (q *newQueue) object() object {
	return append(q.queueSettings.object(), member{"name", &q.name}, member{"defaults", &q.defaults})
}

// settings checks the request and returns the settings of the queue.
func (q *newQueue) settings() (*fsmpb.QueueSettings, error) {
	if err := decode.CheckNewQueueName(q.name, q.given(fsm.QueueSettingOf("fifo")).Value == 1); err != nil {
		return nil, err
	}
	if q.given(fsm.QueueSettingOf("topic")).Value == 1 && q.given(fsm.QueueSettingOf("limiter")).Value == 1 {
		return nil, apierror.Invalid("limiter", "not be combined with topic, because a queue cannot be both. "+
			"To limit the subscribers of a topic, create a separate limiter, and name it in their limited_by")
	}
	if err := q.addDefaults(); err != nil {
		return nil, err
	}
	s := &fsmpb.QueueSettings{Tags: q.tags, SqsAttributes: q.sqsAttributes.withValues(), Topics: q.topicList().GetNames()}
	s.Labels = q.labelList().GetNames()
	replace(&s.DeadLetterQueue, q.deadLetterQueue)
	replace(&s.OnDead, q.onDead)
	replace(&s.LimitedBy, q.limitedBy)
	return s, q.put(s, true)
}

// addDefaults fills in the defaults of a library.
func (q *newQueue) addDefaults() error {
	given := func(name string) int64 { return q.given(fsm.QueueSettingOf(name)).Value }
	for name, value := range plan.Defaults(q.defaults, "", given) {
		if !q.numbers[name].Given {
			*q.numbers[name] = decode.Integer{Given: true, Valid: true, Value: value}
		}
	}
	return plan.CheckDefaults(q.defaults)
}

// queueChange is a request to change the settings.
type queueChange struct {
	queueSettings
	removeTags, removeSubscribers, nonblockingTopics decode.BoundedList[string]
	liftPauses                                       bool
	deleteUpTo                                       decode.Integer
}

func (q *queueChange) object() object {
	return append(q.queueSettings.object(), member{"remove_tags", &q.removeTags}, member{"remove_subscribers", &q.removeSubscribers},
		member{"nonblocking_topics", &q.nonblockingTopics}, member{"lift_pauses", &q.liftPauses},
		member{"delete_up_to", &q.deleteUpTo})
}

// update returns the command for a change, without the name of the queue.
func (q *queueChange) update() (*fsmpb.UpdateQueue, error) {
	for _, s := range fsm.QueueSettings {
		if s.Fixed && q.given(s).Given {
			return nil, apierror.Invalid(s.Name, "not be given here, because it cannot change. Create another queue")
		}
	}
	for _, name := range q.removeTags {
		if slices.ContainsFunc(q.tags, func(t *fsmpb.Tag) bool { return t.GetName() == name }) {
			return nil, apierror.Invalid("remove_tags", "not have the tag %s, which tags sets", decode.Clip(name))
		}
	}
	u := &fsmpb.UpdateQueue{DeadLetterQueue: q.deadLetterQueue, Tags: q.tags, RemoveTags: q.removeTags, SqsAttributes: q.sqsAttributes}
	u.Topics, u.RemoveSubscribers, u.OnDead = q.topicList(), q.removeSubscribers, q.onDead
	u.LimitedBy, u.Labels = q.limitedBy, q.labelList()
	if err := checkQueueNames("remove_subscribers", u.RemoveSubscribers); err != nil {
		return nil, err
	}
	u.NonblockingTopics, u.LiftPauses = q.nonblockingTopics, q.liftPauses
	for _, name := range u.NonblockingTopics {
		if !slices.Contains(u.Topics.GetNames(), name) {
			return nil, apierror.Invalid("nonblocking_topics", "have only names that are also in the topics of this request, unlike %s", decode.Clip(name))
		}
	}
	return u, q.put(u, false)
}

// warnOfSettings adds a warning to the response for contradictory settings and wrong link tags. q can be nil.
func (r *request) warnOfSettings(q *fsmpb.QueueInfo) {
	r.warning = strings.TrimSpace(r.warning + " " + QueueWarning(fsm.SettingsByName(q.GetSettings())))
	for _, tag := range q.GetSettings().GetTags() {
		r.warning = strings.TrimSpace(r.warning + " " + console.TagWarning(tag.Name, tag.Value))
	}
}

// viewOfSettings returns the JSON of all settings of a queue.
func viewOfSettings(settings *fsmpb.QueueSettings) (o object) {
	for _, s := range fsm.QueueSettings {
		if s.Switch {
			o = append(o, member{s.Name, s.Of(settings) != 0})
		} else {
			o = append(o, member{s.Name, s.Of(settings)})
		}
		if s.Name == "max_retry_delay" { // the last setting about failed attempts
			o = append(o, member{"dead_letter_queue", settings.GetDeadLetterQueue()})
		}
	}
	o = append(o, member{"on_dead", settings.GetOnDead()}, member{"limited_by", settings.GetLimitedBy()})
	return append(o, member{"tags", tags(settings.GetTags())}, member{"sqs_attributes", tags(settings.GetSqsAttributes())},
		member{"topics", append([]string{}, settings.GetTopics()...)}, member{"labels", append([]string{}, settings.GetLabels()...)})
}

// sqsAttributeNames are the names that sqs_attributes can have.
var sqsAttributeNames = []string{
	"FifoThroughputLimit", "KmsDataKeyReusePeriodSeconds", "KmsMasterKeyId", "Policy", "RedriveAllowPolicy", "SqsManagedSseEnabled",
}

func checkSQSAttributes(attributes tags) error {
	for _, a := range attributes {
		if !slices.Contains(sqsAttributeNames, a.GetName()) {
			return apierror.Invalid("sqs_attributes", "have only these attributes: %s. Each of the others is a setting of its own", strings.Join(sqsAttributeNames, ", "))
		}
		if len(a.GetValue()) > fsm.MaxAttributeBytes {
			return apierror.Invalid("sqs_attributes."+a.GetName(), "be at most %d bytes", fsm.MaxAttributeBytes)
		}
	}
	return nil
}
