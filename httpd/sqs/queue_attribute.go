package sqs

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/go-json-experiment/json"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// settingAttribute is an attribute that is a setting of the queue.
type settingAttribute struct {
	name     string
	setting  string // in fsm.QueueSettings
	min, max int64
	fallback string // value of a new queue
	fifo     bool   // only FIFO queues have it
	yes, no  string // the values of a switch; empty: it is a number
}

var settingAttributes = []settingAttribute{
	{name: "DelaySeconds", setting: "delay", max: 900, fallback: "0"},
	{name: "VisibilityTimeout", setting: "visibility_timeout", max: 43_200, fallback: "30"},
	{name: "MessageRetentionPeriod", setting: "retention", min: 60, max: maxRetention, fallback: "345600"},
	{name: "MaximumMessageSize", setting: "max_message_bytes", min: 1_024, max: 1_048_576, fallback: "1048576"},
	{name: "ReceiveMessageWaitTimeSeconds", setting: "wait_time", max: 20, fallback: "0"},
	{name: "FifoQueue", setting: "fifo", fifo: true, yes: "true", no: "false"},
	{name: "ContentBasedDeduplication", setting: "deduplicate_content", fifo: true, yes: "true", no: "false"},
	{name: "DeduplicationScope", setting: "deduplicate_per_group", fifo: true, yes: "messageGroup", no: "queue"},
}

// maxRetention is the longest retention of SQS in seconds. Queues that keep messages for longer report it, too.
const maxRetention = 1_209_600

// otherAttributes only exist for SQS clients. Queues store them as texts.
var otherAttributes = []string{"Policy", "RedriveAllowPolicy", "FifoThroughputLimit", "KmsMasterKeyId", "KmsDataKeyReusePeriodSeconds", "SqsManagedSseEnabled"}

const redrivePolicy = "RedrivePolicy"

func unknownAttribute(name string) *Error {
	return &Error{Type: "InvalidAttributeName", Message: "Unknown Attribute " + name + "."}
}

func invalidAttribute(name, reason string) *Error {
	return &Error{Type: "InvalidAttributeValue", Message: "Invalid value for the parameter " + name + ". Reason: " + reason}
}

// set validates a value and stores it in a message of type QueueSettings or UpdateQueue.
func (a settingAttribute) set(m proto.Message, value string, isFIFO bool) error {
	if a.fifo && !isFIFO {
		return &Error{Type: "InvalidAttributeName", Message: "You can specify the " + a.name + " only when FifoQueue is set to true."}
	}
	var n int64
	switch {
	case a.yes != "" && value == a.yes:
		n = 1
	case a.yes != "" && value == a.no:
	case a.yes != "":
		return invalidAttribute(a.name, fmt.Sprintf("Must be %s or %s.", a.yes, a.no))
	default:
		var err error
		if n, err = strconv.ParseInt(value, 10, 64); err != nil || n < a.min || n > a.max {
			return invalidAttribute(a.name, fmt.Sprintf("Must be an integer from %d to %d.", a.min, a.max))
		}
	}
	fsm.QueueSettingOf(a.setting).Put(m, n)
	return nil
}

// value returns the attribute of a queue.
func (a settingAttribute) value(settings *fsmpb.QueueSettings) string {
	n := fsm.QueueSettingOf(a.setting).Of(settings)
	switch {
	case a.yes != "" && n != 0:
		return a.yes
	case a.yes != "":
		return a.no
	case a.setting == "retention" && (n == 0 || n > maxRetention):
		return strconv.Itoa(maxRetention)
	}
	return strconv.FormatInt(n, 10)
}

// newSettings returns the settings of a new queue.
func (c *call) newSettings(ctx context.Context, in *createQueueInput) (*fsmpb.QueueSettings, error) {
	settings := &fsmpb.QueueSettings{}
	for _, s := range fsm.QueueSettings {
		s.Put(settings, s.Default)
	}
	settings.MaxLength = maxLength
	for _, a := range settingAttributes {
		value, given := in.Attributes[a.name]
		if !given {
			value = a.fallback
		}
		if value == "" && !given {
			continue
		}
		if err := a.set(settings, value, isFIFO(in.Name)); err != nil {
			return nil, err
		}
	}
	update, err := c.update(ctx, in.Name, in.Attributes, true)
	if err != nil {
		return nil, err
	}
	settings.MaxAttempts, settings.DeadLetterQueue = update.GetMaxAttempts(), update.GetDeadLetterQueue()
	settings.SqsAttributes, settings.Tags = update.SqsAttributes, tagsOf(in.Tags)
	return settings, nil
}

// update returns the command for changed attributes. isNew skips those that newSettings has.
func (c *call) update(ctx context.Context, queue string, attributes map[string]string, isNew bool) (*fsmpb.UpdateQueue, error) {
	if attributes["KmsMasterKeyId"] != "" && attributes["SqsManagedSseEnabled"] == "true" {
		return nil, &Error{Type: "InvalidAttributeName", Message: "You can use one type of server-side encryption (SSE) at one time. " +
			"You can either enable KMS SSE or SQS SSE."}
	}
	update := &fsmpb.UpdateQueue{Name: queue}
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		value := attributes[name]
		if i := slices.IndexFunc(settingAttributes, func(a settingAttribute) bool { return a.name == name }); i >= 0 {
			switch {
			case isNew:
			case name == "FifoQueue":
				return nil, invalidAttribute(name, "Modifying queue type is not supported.")
			default:
				if err := settingAttributes[i].set(update, value, isFIFO(queue)); err != nil {
					return nil, err
				}
			}
			continue
		}
		switch {
		case name == redrivePolicy:
			if err := c.setRedrivePolicy(ctx, queue, value, update); err != nil {
				return nil, err
			}
		case slices.Contains(otherAttributes, name):
			update.SqsAttributes = append(update.SqsAttributes, &fsmpb.Tag{Name: name, Value: value})
		default:
			return nil, unknownAttribute(name)
		}
	}
	return update, nil
}

// redrive is the value of RedrivePolicy.
type redrive struct {
	Target string  `json:"deadLetterTargetArn"`
	Max    integer `json:"maxReceiveCount"`
}

// setRedrivePolicy sets the dead-letter queue, which must exist and accept the queue.
func (c *call) setRedrivePolicy(ctx context.Context, queue, value string, update *fsmpb.UpdateQueue) error {
	update.DeadLetterQueue, update.MaxAttempts = new(string), new(uint32)
	if value == "" {
		return nil
	}
	invalid := func(reason string) error {
		return invalidParameter("Value %s for parameter RedrivePolicy is invalid. Reason: %s", value, reason)
	}
	var policy redrive
	if err := json.Unmarshal([]byte(value), &policy); err != nil || policy.Target == "" {
		return invalid("Redrive policy must be a JSON object with deadLetterTargetArn and maxReceiveCount.")
	}
	most, err := policy.Max.between("maxReceiveCount", 1, 1_000, 10, "")
	if err != nil {
		return invalid("Invalid value for maxReceiveCount: " + policy.Max.text + ", valid values are from 1 to 1000 both inclusive.")
	}
	target := queueOfARN(policy.Target)
	q, err := c.read(ctx, target)
	switch {
	case fsm.HasCode(err, fsm.CodeQueueNotFound):
		return invalid("Dead letter target does not exist.")
	case err != nil:
		return err
	case isFIFO(queue) != isFIFO(target):
		return invalid("Dead-letter queue must be same type of queue as the source.")
	case !allowsSource(textOf(q.GetSettings().GetSqsAttributes(), "RedriveAllowPolicy"), c.arn(queue)):
		return invalid("The dead-letter queue does not allow this source queue.")
	}
	*update.DeadLetterQueue, *update.MaxAttempts = target, uint32(most)
	return nil
}

// allowsSource reports whether a RedriveAllowPolicy permits a source queue. Everybody may use a queue without a policy.
func allowsSource(policy, arn string) bool {
	var p struct {
		Permission string   `json:"redrivePermission"`
		Sources    []string `json:"sourceQueueArns"`
	}
	if policy == "" || json.Unmarshal([]byte(policy), &p) != nil {
		return true
	}
	return p.Permission == "allowAll" || p.Permission == "byQueue" &&
		slices.ContainsFunc(p.Sources, func(source string) bool { return queueOfARN(source) == queueOfARN(arn) })
}

func textOf(tags []*fsmpb.Tag, name string) string {
	for _, t := range tags {
		if t.GetName() == name {
			return t.GetValue()
		}
	}
	return ""
}

// attributes returns all attributes of a queue.
func (c *call) attributes(q *fsmpb.QueueInfo) map[string]string {
	s := q.GetSettings()
	out := map[string]string{
		"ApproximateNumberOfMessages":           strconv.FormatUint(q.GetReady(), 10),
		"ApproximateNumberOfMessagesNotVisible": strconv.FormatUint(q.GetLeased(), 10),
		"ApproximateNumberOfMessagesDelayed":    strconv.FormatUint(q.GetDelayed(), 10),
		"CreatedTimestamp":                      strconv.FormatInt(q.GetCreatedMs()/1000, 10),
		"LastModifiedTimestamp":                 strconv.FormatInt(q.GetModifiedMs()/1000, 10),
		"QueueArn":                              c.arn(q.GetName()),
		"SqsManagedSseEnabled":                  strconv.FormatBool(textOf(s.GetSqsAttributes(), "KmsMasterKeyId") == ""),
	}
	for _, a := range settingAttributes {
		if !a.fifo || isFIFO(q.GetName()) {
			out[a.name] = a.value(s)
		}
	}
	if isFIFO(q.GetName()) {
		out["FifoThroughputLimit"] = "perQueue"
	}
	if s.GetDeadLetterQueue() != "" {
		out[redrivePolicy] = fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":%d}`, c.arn(s.GetDeadLetterQueue()), s.GetMaxAttempts())
	}
	for _, t := range s.GetSqsAttributes() {
		out[t.GetName()] = t.GetValue()
	}
	return out
}

// sameAttribute compares two values. JSON may have other spaces or another order.
func sameAttribute(a, b string) bool {
	var x, y any
	return a == b || json.Unmarshal([]byte(a), &x) == nil && json.Unmarshal([]byte(b), &y) == nil && fmt.Sprint(x) == fmt.Sprint(y)
}

type getAttributesInput struct {
	queueInput
	Names []string `json:"AttributeNames" flat:"AttributeName"`
}

type attributesOutput struct {
	Attributes map[string]string `json:"Attributes,omitempty" flat:"Attribute,Name,Value"`
}

func getQueueAttributes(ctx context.Context, c *call, in *getAttributesInput) (any, error) {
	q, err := c.read(ctx, c.queue)
	if err != nil {
		return nil, err
	}
	all, out := c.attributes(q), attributesOutput{map[string]string{}}
	for _, name := range in.Names {
		value, has := all[name]
		switch {
		case name == "All":
			return attributesOutput{all}, nil
		case has:
			out.Attributes[name] = value
		case name != redrivePolicy && !slices.Contains(otherAttributes, name) &&
			!slices.ContainsFunc(settingAttributes, func(a settingAttribute) bool { return a.name == name }):
			return nil, unknownAttribute(name)
		}
	}
	return out, nil
}

type setAttributesInput struct {
	queueInput
	Attributes map[string]string `json:"Attributes" flat:"Attribute,Name,Value"`
}

func setQueueAttributes(ctx context.Context, c *call, in *setAttributesInput) (any, error) {
	if len(in.Attributes) == 0 {
		return nil, missingParameter("Attribute.Name")
	}
	update, err := c.update(ctx, c.queue, in.Attributes, false)
	if err != nil {
		return nil, err
	}
	return nil, c.apply(ctx, update)
}

func (c *call) apply(ctx context.Context, update *fsmpb.UpdateQueue) error {
	_, err := c.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_UpdateQueue{UpdateQueue: update}})
	return err
}
