package queue

import (
	"slices"
	"strings"
	"unicode"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/httpd/console"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/plan"
)

// queueSettings are the settings in a request.
type queueSettings struct {
	numbers         map[string]*decode.Integer // by the names in setting.All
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
func (q *queueSettings) object() Object {
	o := Object{{"dead_letter_queue", &q.deadLetterQueue}, {"tags", &q.tags}, {"sqs_attributes", &q.sqsAttributes}, {"topics", &q.topics}}
	o = append(o, Member{"on_dead", &q.onDead}, Member{"limited_by", &q.limitedBy}, Member{"labels", &q.labels})
	q.numbers, q.switches = map[string]*decode.Integer{}, map[string]**bool{}
	for _, s := range setting.All {
		if s.Switch {
			q.switches[s.Name] = new(*bool)
			o = append(o, Member{s.Name, q.switches[s.Name]})
		} else {
			q.numbers[s.Name] = new(decode.Integer)
			o = append(o, Member{s.Name, q.numbers[s.Name]})
		}
	}
	return o
}

// given returns what the request has for a setting. A switch is 1 or 0, as in the state machine.
func (q *queueSettings) given(s setting.Setting) decode.Integer {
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
	for _, option := range setting.All {
		if option.Name == "max_retry_delay" {
			option.Default = setting.DefaultMaxRetryDelay(q.numbers["retry_delay"].Value)
		}
		value, err := q.given(option).Between(option.Name, option.Min, option.Max, option.Default)
		if least := int64(limits.MinRetention.Seconds()); option.Name == "retention" && !q.given(option).Quoted && (err != nil || value > 0 && value < least) {
			return apierror.Invalid("retention", "be 0, so that messages never expire, or a whole number of seconds from %d to %d", least, option.Max)
		}
		if least := int64(limits.MinIdle.Seconds()); option.Name == "delete_when_idle" && !q.given(option).Quoted && (err != nil || value > 0 && value < least) {
			return apierror.Invalid("delete_when_idle", "be 0, so that the queue is permanent, or a whole number of seconds from %d to %d", least, option.Max)
		}
		if err != nil {
			return err
		}
		if isNew || q.given(option).Given {
			option.Put(command, value)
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

// NewQueue is a request to create a queue.
type NewQueue struct {
	name, defaults string
	queueSettings
}

// Object returns the members of the JSON.
func (q *NewQueue) Object() Object {
	return append(q.queueSettings.object(), Member{"name", &q.name}, Member{"defaults", &q.defaults})
}

// settings checks the request and returns the settings of the queue.
func (q *NewQueue) settings() (*fsmpb.QueueSettings, error) {
	if err := decode.CheckNewQueueName(q.name, q.given(setting.Named("fifo")).Value == 1); err != nil {
		return nil, err
	}
	if q.given(setting.Named("topic")).Value == 1 && q.given(setting.Named("limiter")).Value == 1 {
		return nil, apierror.Invalid("limiter", "not be combined with topic, because a queue cannot be both. "+
			"To limit the subscribers of a topic, create a separate limiter, and name it in their limited_by")
	}
	if err := q.addDefaults(); err != nil {
		return nil, err
	}
	s := &fsmpb.QueueSettings{Tags: q.tags, SqsAttributes: q.sqsAttributes.withValues(), Topics: q.topicList().GetNames()}
	s.Labels = q.labelList().GetNames()
	api.SetIfGiven(&s.DeadLetterQueue, q.deadLetterQueue)
	api.SetIfGiven(&s.OnDead, q.onDead)
	api.SetIfGiven(&s.LimitedBy, q.limitedBy)
	return s, q.put(s, true)
}

// addDefaults fills in the defaults of a library.
func (q *NewQueue) addDefaults() error {
	given := func(name string) int64 { return q.given(setting.Named(name)).Value }
	for name, value := range plan.Defaults(q.defaults, "", given) {
		if !q.numbers[name].Given {
			*q.numbers[name] = decode.Integer{Given: true, Valid: true, Value: value}
		}
	}
	return plan.CheckDefaults(q.defaults)
}

// Change is a request to change the settings.
type Change struct {
	queueSettings
	removeTags, removeSubscribers, nonblockingTopics decode.BoundedList[string]
	liftPauses                                       bool
	deleteUpTo                                       decode.Integer
	ifVersion                                        string
}

// Object returns the members of the JSON.
func (q *Change) Object() Object {
	return append(q.queueSettings.object(), Member{"remove_tags", &q.removeTags}, Member{"remove_subscribers", &q.removeSubscribers},
		Member{"nonblocking_topics", &q.nonblockingTopics}, Member{"lift_pauses", &q.liftPauses},
		Member{"delete_up_to", &q.deleteUpTo}, Member{"if_version", &q.ifVersion})
}

// update returns the command for a change, without the name of the queue.
func (q *Change) update() (*fsmpb.UpdateQueue, error) {
	for _, s := range setting.All {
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
	u.LimitedBy, u.Labels, u.IfVersion = q.limitedBy, q.labelList(), q.ifVersion
	if err := api.CheckVersion(q.ifVersion); err != nil {
		return nil, err
	}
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
func warnOfSettings(r *api.Request, q *fsmpb.QueueInfo) {
	r.Warning = strings.TrimSpace(r.Warning + " " + console.QueueWarning(setting.ByName(q.GetSettings())))
	for _, tag := range q.GetSettings().GetTags() {
		r.Warning = strings.TrimSpace(r.Warning + " " + console.TagWarning(tag.Name, tag.Value))
	}
}

// viewOfSettings returns the JSON of all settings of a queue.
func viewOfSettings(settings *fsmpb.QueueSettings) (o Object) {
	for _, s := range setting.All {
		if s.Switch {
			o = append(o, Member{s.Name, s.Of(settings) != 0})
		} else {
			o = append(o, Member{s.Name, s.Of(settings)})
		}
		if s.Name == "max_retry_delay" { // the last setting about failed attempts
			o = append(o, Member{"dead_letter_queue", settings.GetDeadLetterQueue()})
		}
	}
	o = append(o, Member{"on_dead", settings.GetOnDead()}, Member{"limited_by", settings.GetLimitedBy()})
	return append(o, Member{"tags", tags(settings.GetTags())}, Member{"sqs_attributes", tags(settings.GetSqsAttributes())},
		Member{"topics", append([]string{}, settings.GetTopics()...)}, Member{"labels", append([]string{}, settings.GetLabels()...)})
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
		if len(a.GetValue()) > limits.MaxAttributeBytes {
			return apierror.Invalid("sqs_attributes."+a.GetName(), "be at most %d bytes", limits.MaxAttributeBytes)
		}
	}
	return nil
}

// ParseSettings checks the JSON of a new queue, and returns its settings.
func ParseSettings(body []byte) (*fsmpb.QueueSettings, error) {
	var in NewQueue
	if err := decode.Strict(body, in.Object().Target()); err != nil {
		return nil, err
	}
	settings, err := in.settings()
	if err != nil {
		return nil, err
	}
	return settings, fsm.CheckSettings(settings, nil)
}

// labelList returns nil if the request does not name the setting labels.
func (q *queueSettings) labelList() *fsmpb.LabelList {
	if q.labels == nil {
		return nil
	}
	return &fsmpb.LabelList{Names: *q.labels}
}

// checkLabels refuses commas and spaces, because "order, region" is meant as two names.
func checkLabels(names []string) error {
	if len(names) > limits.MaxLabels {
		return apierror.Invalid("labels", "have at most %d names, and not %d", limits.MaxLabels, len(names))
	}
	isSeparator := func(r rune) bool { return r == ',' || r == ' ' || !unicode.IsPrint(r) }
	for _, name := range names {
		if name == "" || len(name) > limits.MaxLabelNameBytes || strings.ContainsFunc(name, isSeparator) {
			return apierror.Invalid("labels", "be a list of names of attributes, each of 1 to %d bytes "+
				"without commas, spaces and control characters, unlike %q", limits.MaxLabelNameBytes, decode.Clip(name))
		}
		if strings.HasPrefix(name, "fastqueue.") {
			return apierror.Invalid("labels", "not have %q, because FastQueue itself sets such attributes", decode.Clip(name))
		}
	}
	return nil
}
