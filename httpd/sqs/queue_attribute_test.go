package sqs

import (
	"fmt"
	"strings"
	"testing"
)

// Python writes True, and tools that manage queues send all attributes with each update.
func TestSwitchesInAnyLetterCase(t *testing.T) {
	m := newMachine(t)
	q := m.create("q.fifo", `"FifoQueue":"True","ContentBasedDeduplication":"TRUE","SqsManagedSseEnabled":"False"`)
	m.has(q, "FifoQueue", "true", "ContentBasedDeduplication", "true", "SqsManagedSseEnabled", "false")
	m.create("q.fifo", `"FifoQueue":"true","ContentBasedDeduplication":"True","SqsManagedSseEnabled":"FALSE"`)
	m.must("SetQueueAttributes", m.set(q, "FifoQueue", "true"))
	m.must("SetQueueAttributes", m.set(q, "FifoQueue", "True", "ContentBasedDeduplication", "False"))
	m.has(q, "FifoQueue", "true", "ContentBasedDeduplication", "false")
}

// CreateQueue and SetQueueAttributes reject the same attributes, and change nothing.
func TestInvalidAttributes(t *testing.T) {
	const name, value, parameter = "InvalidAttributeName", "InvalidAttributeValue", "InvalidParameterValueException"
	eleven := strings.Repeat(`"a:q",`, 10) + `"a:q"`
	m := newMachine(t)
	queues := map[string]string{"": m.create("q", ""), ".fifo": m.create("q.fifo", `"FifoQueue":"true"`)}
	for _, c := range []struct{ suffix, name, value, kind, text string }{
		{"", "FifoQueue", "false", name, "Unknown Attribute FifoQueue."},
		{"", "ContentBasedDeduplication", "false", name, "Unknown Attribute ContentBasedDeduplication."},
		{"", "DeduplicationScope", "queue", name, "You can specify the DeduplicationScope only when FifoQueue is set to true."},
		{"", "FifoThroughputLimit", "perQueue", name, "You can specify the FifoThroughputLimit only when FifoQueue is set to true."},
		{"", "CreatedTimestamp", "1", name, "Unknown Attribute CreatedTimestamp."},
		{"", "MaximumMessageSize", "1023", value, "Invalid value for the parameter MaximumMessageSize."},
		{"", "VisibilityTimeout", "", value, "Invalid value for the parameter VisibilityTimeout."},
		{"", "KmsDataKeyReusePeriodSeconds", "59", value, "Invalid value for the parameter KmsDataKeyReusePeriodSeconds."},
		{"", "SqsManagedSseEnabled", "yes", value, "Invalid value for the parameter SqsManagedSseEnabled."},
		{"", "Policy", "file://policy.json", value, "Invalid value for the parameter Policy."},
		{"", "Policy", "null", value, "Invalid value for the parameter Policy."},
		{".fifo", "ContentBasedDeduplication", "1", value, "Invalid value for the parameter ContentBasedDeduplication."},
		{".fifo", "FifoThroughputLimit", "high", value, "Invalid value for the parameter FifoThroughputLimit."},
		{".fifo", "FifoThroughputLimit", "perMessageGroupId", value, "the DeduplicationScope must be messageGroup."},
		{"", "RedriveAllowPolicy", "denyAll", value, "unsupported format."},
		{"", "RedriveAllowPolicy", `{"redrivePermission":"denyall"}`, value, "unsupported format."},
		{"", "RedriveAllowPolicy", `{"redrivePermission":"byQueue"}`, parameter, "one or more sourceQueueArns values."},
		{"", "RedriveAllowPolicy", `{"redrivePermission":"byQueue","sourceQueueArns":[` + eleven + `]}`, parameter, "you can specify is 10."},
		{"", "RedriveAllowPolicy", `{"redrivePermission":"allowAll","sourceQueueArns":["a:q"]}`, parameter, "you must set redrivePermission to byQueue."},
		{"", "RedrivePolicy", "dead", parameter, "Redrive policy is not a valid JSON map."},
		{"", "RedrivePolicy", `{"maxReceiveCount":1}`, parameter, "Redrive policy does not contain mandatory attribute: deadLetterTargetArn."},
		{"", "RedrivePolicy", `{"deadLetterTargetArn":"dead"}`, parameter, "Invalid value for deadLetterTargetArn."},
	} {
		create := []string{c.name, c.value}
		if c.suffix != "" {
			create = append(create, "FifoQueue", "true")
		}
		for action, body := range map[string]string{
			"CreateQueue":        m.set(`{"QueueName":"new`+c.suffix+`"`, create...),
			"SetQueueAttributes": m.set(queues[c.suffix], c.name, c.value, "DelaySeconds", "1"),
		} {
			m.rejects(action, body, 400, "#"+c.kind+`"`)
			m.rejects(action, body, 400, c.text+`"`)
		}
		m.has(queues[c.suffix], "DelaySeconds", "0")
	}
	if got := m.must("ListQueues", `{"QueueNamePrefix":"new"}`); len(got) > 0 {
		t.Errorf("created %v", got)
	}
	m.rejects("SetQueueAttributes", m.set(queues[""], "FifoQueue", "true"), 400, "Unknown Attribute FifoQueue.")
	m.rejects("CreateQueue", `{"QueueName":"new.fifo"}`, 400, "Can only include alphanumeric characters")
	m.rejects("CreateQueue", m.set(`{"QueueName":"new"`, "FifoQueue", "true"), 400, "must end with .fifo suffix and be 1 to 80 in length.")
}

func TestHighThroughputNeedsItsScope(t *testing.T) {
	m := newMachine(t)
	q := m.create("q.fifo", `"FifoQueue":"true","DeduplicationScope":"messageGroup"`)
	m.must("SetQueueAttributes", m.set(q, "FifoThroughputLimit", "perMessageGroupId"))
	m.rejects("SetQueueAttributes", m.set(q, "DeduplicationScope", "queue"), 400, "the DeduplicationScope must be messageGroup.")
	m.must("SetQueueAttributes", m.set(q, "DeduplicationScope", "queue", "FifoThroughputLimit", "perQueue"))
	m.create("r.fifo", `"FifoQueue":"true","DeduplicationScope":"messageGroup","FifoThroughputLimit":"perMessageGroupId"`)
}

func TestOneKindOfEncryption(t *testing.T) {
	m := newMachine(t)
	q := m.create("q", `"SqsManagedSseEnabled":"true"`)
	m.must("SetQueueAttributes", m.set(q, "KmsMasterKeyId", "alias/jobs"))
	m.has(q, "KmsMasterKeyId", "alias/jobs", "SqsManagedSseEnabled", "false", "KmsDataKeyReusePeriodSeconds", "300")
	m.create("q", `"KmsMasterKeyId":"alias/jobs","KmsDataKeyReusePeriodSeconds":"300"`)
	m.rejects("SetQueueAttributes", m.set(q, "KmsMasterKeyId", "k", "SqsManagedSseEnabled", "True"), 400, "one type of server-side encryption")
	m.must("SetQueueAttributes", m.set(q, "SqsManagedSseEnabled", "true"))
	m.has(q, "KmsMasterKeyId", "", "SqsManagedSseEnabled", "true", "KmsDataKeyReusePeriodSeconds", "")
}

func TestRemovingTheKMSKeyEndsEncryption(t *testing.T) {
	m := newMachine(t)
	q := m.create("q", `"KmsMasterKeyId":""`)
	m.must("SetQueueAttributes", m.set(q, kmsKey, ""))
	m.has(q, managedSSE, "true") // there was no key
	for _, c := range []struct{ name, value, managed, period string }{
		{"DelaySeconds", "0", "false", ""},
		{managedSSE, "true", "true", ""},
		{kmsReusePeriod, "300", "false", ""},
		{kmsReusePeriod, "60", "false", "60"},
	} {
		m.must("SetQueueAttributes", m.set(q, kmsKey, "alias/jobs", kmsReusePeriod, "600"))
		m.must("SetQueueAttributes", m.set(q, kmsKey, "", c.name, c.value))
		m.has(q, kmsKey, "", managedSSE, c.managed, kmsReusePeriod, c.period)
	}
}

func TestRedriveAllowPolicy(t *testing.T) {
	m := newMachine(t)
	dead, q, other := m.create("dead", ""), m.create("q", ""), m.create("other", "")
	const policy = `{"deadLetterTargetArn":"arn:aws:sqs:eu-west-1:000000000000:dead","maxReceiveCount":2}`
	m.must("SetQueueAttributes", m.set(dead, "RedriveAllowPolicy", `{"redrivePermission":"byQueue","sourceQueueArns":["arn:aws:sqs:us-east-1:1:q"]}`))
	m.must("SetQueueAttributes", m.set(q, "RedrivePolicy", policy))
	m.rejects("SetQueueAttributes", m.set(other, "RedrivePolicy", policy), 400, "does not allow this source queue")
	m.must("SetQueueAttributes", m.set(dead, "RedriveAllowPolicy", ""))
	m.must("SetQueueAttributes", m.set(other, "RedrivePolicy", policy))
	m.has(other, "RedrivePolicy", policy)
}

func TestInvalidTags(t *testing.T) {
	m := newMachine(t)
	q := m.create("q", "")
	many := `"0":""`
	for i := range 50 {
		many += fmt.Sprintf(`,"t%d":""`, i)
	}
	for tags, want := range map[string]string{
		`"":"v"`:                                 "Tag keys must be between 1 and 128 characters in length.",
		`"` + strings.Repeat("k", 129) + `":"v"`: "Tag keys must be between 1 and 128 characters in length.",
		`"k":"` + strings.Repeat("v", 257) + `"`: "Tag values must be between 0 and 256 characters in length.",
		many:                                     "Too many tags added for queue q.",
	} {
		m.rejects("TagQueue", q+`,"Tags":{`+tags+`}}`, 400, want)
		m.rejects("CreateQueue", `{"QueueName":"new","tags":{`+tags+`}}`, 400, "InvalidParameterValue;Sender")
	}
	m.must("TagQueue", q+`,"Tags":{"`+strings.Repeat("é", 128)+`":"`+strings.Repeat("é", 256)+`"}}`)
}
