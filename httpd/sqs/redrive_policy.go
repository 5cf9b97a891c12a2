package sqs

import (
	"context"
	"encoding/json/v2"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	redrivePolicy      = "RedrivePolicy"
	redriveAllowPolicy = "RedriveAllowPolicy"
	maxAllowedSources  = 10
)

// redrive is the value of RedrivePolicy.
type redrive struct {
	Target string  `json:"deadLetterTargetArn"`
	Max    integer `json:"maxReceiveCount"`
}

// setRedrivePolicy sets the dead-letter queue, which must exist and accept the queue.
func (c *call) setRedrivePolicy(ctx context.Context, value string, update *fsmpb.UpdateQueue) error {
	update.DeadLetterQueue, update.MaxAttempts = new(string), new(uint32)
	if value == "" {
		return nil
	}
	invalid := func(reason string) error { return invalidValue(value, redrivePolicy, reason) }
	var policy redrive
	if json.Unmarshal([]byte(value), &policy) != nil {
		return invalid("Redrive policy is not a valid JSON map.")
	}
	if policy.Target == "" {
		return invalid("Redrive policy does not contain mandatory attribute: deadLetterTargetArn.")
	}
	most, err := policy.Max.between("maxReceiveCount", 1, 1_000, 10, "")
	if err != nil {
		return invalid("Invalid value for maxReceiveCount: " + policy.Max.text + ", valid values are from 1 to 1000 both inclusive.")
	}
	target := queueOfARN(policy.Target)
	q, err := c.read(ctx, target)
	switch missing := errcode.Has(err, errcode.QueueNotFound); {
	case missing && (!strings.Contains(policy.Target, ":") || strings.Contains(target, "/")): // a name or a URL
		return invalid("Invalid value for deadLetterTargetArn.")
	case missing:
		return invalid("Dead letter target does not exist.")
	case err != nil:
		return err
	case isFIFO(c.queue) != isFIFO(target):
		return invalid("Dead-letter queue must be same type of queue as the source.")
	case !allowsSource(textOf(q.GetSettings().GetSqsAttributes(), redriveAllowPolicy), c.queue):
		return invalid("The dead-letter queue does not allow this source queue.")
	}
	*update.DeadLetterQueue, *update.MaxAttempts = target, uint32(most)
	return nil
}

// allowPolicy is the value of RedriveAllowPolicy.
type allowPolicy struct {
	Permission string   `json:"redrivePermission"`
	Sources    []string `json:"sourceQueueArns"`
}

func checkAllowPolicy(value string) error {
	const cannot = "Amazon SQS can't create the redrive allow policy"
	var p allowPolicy
	switch err := json.Unmarshal([]byte(value), &p); {
	case err != nil || !slices.Contains([]string{"allowAll", "denyAll", "byQueue"}, p.Permission):
		return invalidAttribute(redriveAllowPolicy, cannot+", as it’s in an unsupported format.")
	case p.Permission != "byQueue" && len(p.Sources) > 0:
		return invalidValue(value, redriveAllowPolicy, cannot+". To specify one or more source queue ARNs, you must set redrivePermission to byQueue.")
	case p.Permission == "byQueue" && len(p.Sources) == 0:
		return invalidValue(value, redriveAllowPolicy, cannot+". When you specify the byQueue permission type, you must also specify one or more sourceQueueArns values.")
	case len(p.Sources) > maxAllowedSources:
		return invalidValue(value, redriveAllowPolicy, cannot+". The maximum number of source queue ARNs you can specify is 10.")
	}
	return nil
}

// allowsSource reports whether a RedriveAllowPolicy permits a source queue. Every queue may use one without a readable policy.
func allowsSource(policy, queue string) bool {
	var p allowPolicy
	if json.Unmarshal([]byte(policy), &p) != nil {
		return true
	}
	return p.Permission == "allowAll" || p.Permission == "byQueue" &&
		slices.ContainsFunc(p.Sources, func(source string) bool { return queueOfARN(source) == queue })
}
