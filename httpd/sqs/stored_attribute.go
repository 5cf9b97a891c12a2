package sqs

import (
	"cmp"
	"encoding/json/jsontext"
	"slices"
	"strconv"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	policyAttribute = "Policy"
	throughputLimit = "FifoThroughputLimit"
	kmsKey          = "KmsMasterKeyId"
	kmsReusePeriod  = "KmsDataKeyReusePeriodSeconds"
	managedSSE      = "SqsManagedSseEnabled"

	defaultReusePeriod = "300"
)

// storedAttributes only exist for SQS clients. Queues store them as texts.
var storedAttributes = []string{policyAttribute, redriveAllowPolicy, throughputLimit, kmsKey, kmsReusePeriod, managedSSE}

// setStored validates one of storedAttributes and adds it to an update. An empty value removes the attribute.
func setStored(name, value string, update *fsmpb.UpdateQueue) error {
	valid := true
	switch {
	case !slices.Contains(storedAttributes, name):
		return unknownAttribute(name)
	case value == "":
	case name == policyAttribute:
		valid = jsontext.Value(value).Kind() == '{' && jsontext.Value(value).IsValid()
	case name == redriveAllowPolicy:
		if err := checkAllowPolicy(value); err != nil {
			return err
		}
	case name == throughputLimit:
		valid = value == "perQueue" || value == "perMessageGroupId"
	case name == kmsReusePeriod:
		n, err := strconv.Atoi(value)
		valid = err == nil && n >= 60 && n <= 86_400
	case name == managedSSE:
		value = strings.ToLower(value)
		valid = value == "true" || value == "false"
	}
	if !valid {
		return invalidAttribute(name, "")
	}
	update.SqsAttributes = append(update.SqsAttributes, &fsmpb.Tag{Name: name, Value: value})
	return nil
}

// chooseEncryption removes the KMS key of a queue that gets the other kind of encryption.
func chooseEncryption(update *fsmpb.UpdateQueue) error {
	if textOf(update.SqsAttributes, managedSSE) != "true" {
		return nil
	}
	if textOf(update.SqsAttributes, kmsKey) != "" {
		return &Error{Type: "InvalidAttributeName", Message: "You can use one type of server-side encryption (SSE) at one time. " +
			"You can either enable KMS SSE or SQS SSE."}
	}
	for _, name := range []string{kmsKey, kmsReusePeriod} {
		if !slices.ContainsFunc(update.SqsAttributes, func(t *fsmpb.Tag) bool { return t.Name == name }) {
			update.SqsAttributes = append(update.SqsAttributes, &fsmpb.Tag{Name: name})
		}
	}
	return nil
}

// endEncryption completes an update that removes the KMS key. SQS does not fall back to the other kind of encryption, and no longer
// shows the default reuse period.
func endEncryption(update *fsmpb.UpdateQueue) {
	managed, period := cmp.Or(textOf(update.SqsAttributes, managedSSE), "false"), textOf(update.SqsAttributes, kmsReusePeriod)
	if period == defaultReusePeriod {
		period = ""
	}
	others := slices.DeleteFunc(update.SqsAttributes, func(t *fsmpb.Tag) bool { return t.Name == managedSSE || t.Name == kmsReusePeriod })
	update.SqsAttributes = append(others, &fsmpb.Tag{Name: managedSSE, Value: managed}, &fsmpb.Tag{Name: kmsReusePeriod, Value: period})
}

// checkThroughputLimit rejects an update after which FifoThroughputLimit does not fit DeduplicationScope.
func checkThroughputLimit(update *fsmpb.UpdateQueue, before *fsmpb.QueueSettings) error {
	limit := textOf(slices.Concat(update.SqsAttributes, before.GetSqsAttributes()), throughputLimit)
	if perGroup := *cmp.Or(update.DeduplicatePerGroup, new(before.GetDeduplicatePerGroup())); limit == "perMessageGroupId" && perGroup == 0 {
		return invalidAttribute(throughputLimit, "To set FifoThroughputLimit to perMessageGroupId, the DeduplicationScope must be messageGroup.")
	}
	return nil
}

// storedValues returns the storedAttributes of a queue, with the defaults of SQS.
func storedValues(settings *fsmpb.QueueSettings) map[string]string {
	values := map[string]string{throughputLimit: "perQueue", managedSSE: "true"}
	for _, t := range settings.GetSqsAttributes() {
		if t.GetValue() != "" {
			values[t.GetName()] = t.GetValue()
		}
	}
	if values[kmsKey] != "" {
		values[managedSSE], values[kmsReusePeriod] = "false", cmp.Or(values[kmsReusePeriod], defaultReusePeriod)
	}
	return values
}
