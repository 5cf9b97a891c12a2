package sqs

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/setting"
)

// settingAttribute is an attribute that is a setting of the queue.
type settingAttribute struct {
	name     string
	setting  string // in setting.All
	min, max int64
	fallback string // value of a new queue
	yes, no  string // the values of a switch; empty: it is a number
}

var settingAttributes = []settingAttribute{
	{name: "DelaySeconds", setting: "delay", max: 900, fallback: "0"},
	{name: "VisibilityTimeout", setting: "visibility_timeout", max: 43_200, fallback: "30"},
	{name: "MessageRetentionPeriod", setting: "retention", min: 60, max: maxRetention, fallback: "345600"},
	{name: "MaximumMessageSize", setting: "max_message_bytes", min: 1_024, max: 1_048_576, fallback: "1048576"},
	{name: "ReceiveMessageWaitTimeSeconds", setting: "wait_time", max: 20, fallback: "0"},
	{name: "FifoQueue", setting: "fifo", yes: "true", no: "false"},
	{name: "ContentBasedDeduplication", setting: "deduplicate_content", yes: "true", no: "false"},
	{name: deduplicationScope, setting: "deduplicate_per_group", yes: "messageGroup", no: "queue"},
}

const deduplicationScope = "DeduplicationScope"

// maxRetention is the longest retention of SQS in seconds. Queues that keep messages for longer report it, too.
const maxRetention = 1_209_600

func unknownAttribute(name string) *Error {
	return &Error{Type: "InvalidAttributeName", Message: "Unknown Attribute " + name + "."}
}

// invalidAttribute rejects a value. SQS gives a reason only in some cases.
func invalidAttribute(name, reason string) *Error {
	e := &Error{Type: "InvalidAttributeValue", Message: "Invalid value for the parameter " + name + "."}
	if reason != "" {
		e.Message += " Reason: " + reason
	}
	return e
}

// checkType rejects the attributes of FIFO queues for a standard queue.
func checkType(queue, name string) error {
	switch {
	case isFIFO(queue):
	case name == "FifoQueue", name == "ContentBasedDeduplication":
		return unknownAttribute(name)
	case name == deduplicationScope, name == throughputLimit:
		return &Error{Type: "InvalidAttributeName", Message: "You can specify the " + name + " only when FifoQueue is set to true."}
	}
	return nil
}

func settingAttributeOf(name string) (settingAttribute, bool) {
	for _, a := range settingAttributes {
		if a.name == name {
			return a, true
		}
	}
	return settingAttribute{}, false
}

// set validates a value and stores it in a message of type QueueSettings or UpdateQueue.
func (a settingAttribute) set(m proto.Message, value string) error {
	n, err := strconv.ParseInt(value, 10, 64)
	switch {
	case a.yes != "" && strings.EqualFold(value, a.yes):
		n = 1
	case a.yes != "" && strings.EqualFold(value, a.no):
		n = 0
	case a.yes != "", err != nil, n < a.min, n > a.max:
		return invalidAttribute(a.name, "")
	}
	setting.Named(a.setting).Put(m, n)
	return nil
}

// value returns the attribute of a queue.
func (a settingAttribute) value(settings *fsmpb.QueueSettings) string {
	n := setting.Named(a.setting).Of(settings)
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
	update, err := c.update(ctx, in.Attributes)
	if err != nil {
		return nil, err
	}
	settings := &fsmpb.QueueSettings{}
	for _, s := range setting.All {
		s.Put(settings, s.Default)
	}
	for _, a := range settingAttributes {
		if value := cmp.Or(in.Attributes[a.name], a.fallback); value != "" {
			if err := a.set(settings, value); err != nil {
				return nil, err
			}
		}
	}
	settings.MaxLength, settings.MaxAttempts, settings.DeadLetterQueue = maxLength, update.GetMaxAttempts(), update.GetDeadLetterQueue()
	settings.SqsAttributes = slices.DeleteFunc(update.SqsAttributes, func(t *fsmpb.Tag) bool { return t.Value == "" })
	if settings.Tags, err = tagsOf(in.Tags); err != nil {
		return nil, err
	}
	return settings, checkThroughputLimit(update, &fsmpb.QueueSettings{})
}

// update validates attributes and returns the command that sets them.
func (c *call) update(ctx context.Context, attributes map[string]string) (*fsmpb.UpdateQueue, error) {
	update := &fsmpb.UpdateQueue{Name: c.queue}
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		value := attributes[name]
		setting, isSetting := settingAttributeOf(name)
		err := checkType(c.queue, name)
		switch {
		case err != nil:
		case name == "FifoQueue":
			if !strings.EqualFold(value, "true") {
				err = invalidAttribute(name, "Modifying queue type is not supported.")
			}
		case isSetting:
			err = setting.set(update, value)
		case name == redrivePolicy:
			err = c.setRedrivePolicy(ctx, value, update)
		default:
			err = setStored(name, value, update)
		}
		if err != nil {
			return nil, err
		}
	}
	return update, chooseEncryption(update)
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
	}
	for _, a := range settingAttributes {
		out[a.name] = a.value(s)
	}
	if s.GetDeadLetterQueue() != "" {
		out[redrivePolicy] = fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":%d}`, c.arn(s.GetDeadLetterQueue()), s.GetMaxAttempts())
	}
	maps.Copy(out, storedValues(s))
	maps.DeleteFunc(out, func(name, _ string) bool { return checkType(q.GetName(), name) != nil })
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
		_, isSetting := settingAttributeOf(name)
		switch {
		case name == "All":
			return attributesOutput{all}, nil
		case has:
			out.Attributes[name] = value
		case name != redrivePolicy && !isSetting && !slices.Contains(storedAttributes, name):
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
	update, err := c.update(ctx, in.Attributes)
	if err != nil {
		return nil, err
	}
	setsLimit := update.DeduplicatePerGroup != nil || in.Attributes[throughputLimit] != ""
	key, hasKey := in.Attributes[kmsKey]
	removesKey := hasKey && key == ""
	if !setsLimit && !removesKey {
		return nil, c.apply(ctx, update)
	}
	return nil, c.applyAfterRead(ctx, func(settings *fsmpb.QueueSettings) (*fsmpb.UpdateQueue, error) {
		next := proto.CloneOf(update)
		if setsLimit {
			if err := checkThroughputLimit(next, settings); err != nil {
				return nil, err
			}
		}
		if removesKey && textOf(settings.GetSqsAttributes(), kmsKey) != "" {
			endEncryption(next)
		}
		return next, nil
	})
}

// applyAfterRead applies an update that depends on the settings of the queue. It starts again if another request has changed them
// in the meantime.
func (c *call) applyAfterRead(ctx context.Context, updateFor func(*fsmpb.QueueSettings) (*fsmpb.UpdateQueue, error)) error {
	for {
		q, err := c.read(ctx, c.queue)
		if err != nil {
			return err
		}
		update, err := updateFor(q.GetSettings())
		if err != nil {
			return err
		}
		update.IfVersion = q.GetSettingsVersion()
		if err := c.apply(ctx, update); !errcode.Has(err, errcode.SettingsChanged) {
			return err
		}
	}
}

func (c *call) apply(ctx context.Context, update *fsmpb.UpdateQueue) error {
	_, err := c.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_UpdateQueue{UpdateQueue: update}})
	return err
}
