package wire

import (
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/internal/input"
)

// MessageName names a message with one of its fields. Workers use the receipt handle, which belongs to their lease. Operators
// use the ID, and producers the deduplication key. Both work in every state.
type MessageName struct {
	Handle    string `json:"ReceiptHandle"`
	MessageID string `json:"MessageId"`
	Key       string `json:"MessageDeduplicationId"`
	Group     string `json:"MessageGroupId"`    // of the key, if keys belong to groups
	Ended     bool   `json:"Ended,case:strict"` // the key also finds a dead or kept job. A delete also takes it with an ID

	Version string `json:"IfVersion,case:strict"` // the job must still have it
}

// maxVersionBytes is more than any version of a job has.
const maxVersionBytes = 64

// Check returns an error unless exactly one field is given, or a key with its group. field returns the name of a field for error
// messages.
func (m MessageName) Check(field func(name string) string) error {
	switch {
	case m.Handle != "" && m.MessageID != "":
		return apierror.Invalid(field("MessageId"), "not be given with ReceiptHandle. Name the message with one of them")
	case m.Key != "" && (m.Handle != "" || m.MessageID != ""):
		return apierror.Invalid(field("MessageDeduplicationId"), "not be given with ReceiptHandle or MessageId. Name the message with one of them")
	case m.Group != "" && m.Key == "":
		return apierror.Invalid(field("MessageGroupId"), "be given only with MessageDeduplicationId")
	case m.Ended && m.Key == "":
		return apierror.Invalid(field("Ended"), "be given only with MessageDeduplicationId, or with the MessageId of a delete")
	case m.Version != "" && (m.Handle != "" || !input.IsLabel(m.Version, maxVersionBytes)):
		return apierror.Invalid(field("IfVersion"), "be the Version that a peek has shown, and not be given with ReceiptHandle")
	case m.MessageID != "":
		return CheckMessageID(field("MessageId"), m.MessageID)
	case m.Key != "" && !input.IsLabel(m.Key, limits.MaxKeyBytes):
		return apierror.Invalid(field("MessageDeduplicationId"), decode.LabelRule, limits.MaxKeyBytes)
	case m.Group != "" && !input.IsLabel(m.Group, limits.MaxGroupBytes):
		return apierror.Invalid(field("MessageGroupId"), decode.LabelRule, limits.MaxGroupBytes)
	case m.Handle == "" && m.Key == "":
		return apierror.Invalid(field("ReceiptHandle"), "be given, or instead MessageId or MessageDeduplicationId")
	}
	return nil
}

// CheckDelete is Check for a delete, which removes a finished job if its ID comes with Ended.
func (m MessageName) CheckDelete(field func(name string) string) error {
	m.Ended = m.Ended && m.MessageID == ""
	return m.Check(field)
}

func CheckMessageID(field, id string) error {
	if _, ok := jobid.Parse(id); !ok {
		return apierror.Invalid(field, "be the ID of a message, such as %s or 2f", jobid.Format(0x2f))
	}
	return nil
}
