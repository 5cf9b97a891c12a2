package httpd

import (
	"context"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/internal/input"
)

// messageName names a message with one of its fields. Workers use the receipt handle, which belongs to their lease. Operators
// use the ID, and producers the deduplication key. Both work in every state.
type messageName struct {
	Handle    string `json:"ReceiptHandle"`
	MessageID string `json:"MessageId"`
	Key       string `json:"MessageDeduplicationId"`
	Group     string `json:"MessageGroupId"`    // of the key, if keys belong to groups
	Ended     bool   `json:"Ended,case:strict"` // the key also finds a dead or kept job
}

// check returns an error unless exactly one field is given, or a key with its group. field returns the name of a field for error
// messages.
func (m messageName) check(field func(name string) string) error {
	switch {
	case m.Handle != "" && m.MessageID != "":
		return invalid(field("MessageId"), "not be given with ReceiptHandle. Name the message with one of them")
	case m.Key != "" && (m.Handle != "" || m.MessageID != ""):
		return invalid(field("MessageDeduplicationId"), "not be given with ReceiptHandle or MessageId. Name the message with one of them")
	case m.Group != "" && m.Key == "":
		return invalid(field("MessageGroupId"), "be given only with MessageDeduplicationId")
	case m.Ended && m.Key == "":
		return invalid(field("Ended"), "be given only with MessageDeduplicationId")
	case m.MessageID != "":
		return checkMessageID(field("MessageId"), m.MessageID)
	case m.Key != "" && !input.IsLabel(m.Key, fsm.MaxKeyBytes):
		return invalid(field("MessageDeduplicationId"), labelRule, fsm.MaxKeyBytes)
	case m.Group != "" && !input.IsLabel(m.Group, fsm.MaxGroupBytes):
		return invalid(field("MessageGroupId"), labelRule, fsm.MaxGroupBytes)
	case m.Handle == "" && m.Key == "":
		return invalid(field("ReceiptHandle"), "be given, or instead MessageId or MessageDeduplicationId")
	}
	return nil
}

func checkMessageID(field, id string) error {
	if _, ok := fsm.ParseMessageID(id); !ok {
		return invalid(field, "be the ID of a message, such as %s or 2f", fsm.MessageID(0x2f))
	}
	return nil
}

// named returns the receipts of valid names. The receipt of an ID has only a number, and that of a key only the key and its group.
func (s *Server) named(ctx context.Context, names []messageName) ([]*fsmpb.Receipt, error) {
	handles := make([]string, len(names))
	for i, m := range names {
		handles[i] = m.Handle
	}
	receipts, err := s.receipts(ctx, handles)
	if err != nil {
		return nil, err
	}
	for i, m := range names {
		switch {
		case m.MessageID != "":
			receipts[i].Number, _ = fsm.ParseMessageID(m.MessageID)
		case m.Key != "":
			receipts[i].Key, receipts[i].Group, receipts[i].Ended = m.Key, m.Group, m.Ended
		}
	}
	return receipts, nil
}
