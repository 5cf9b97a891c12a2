package sqs

import (
	"context"
	"fmt"
	"regexp"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// maxEntries is the number of entries in a batch of SQS.
const maxEntries = 10

var entryID = regexp.MustCompile(`^[A-Za-z0-9_-]{1,80}$`)

// failedEntry is an entry of a batch that had no effect.
type failedEntry struct {
	ID          string `json:"Id"`
	SenderFault bool   `json:"SenderFault"`
	Code        string `json:"Code"`
	Message     string `json:"Message,omitzero"`
}

func failed(id string, e *Error) failedEntry {
	return failedEntry{ID: id, SenderFault: e.fault() == "Sender", Code: e.code(), Message: e.Message}
}

// checkEntries rejects a whole batch if its IDs are not usable. name is that of an entry in the model.
func checkEntries(name string, ids []string) error {
	if len(ids) == 0 {
		return withPrefix("EmptyBatchRequest", "There should be at least one "+name+" in the request.")
	}
	if len(ids) > maxEntries {
		return withPrefix("TooManyEntriesInBatchRequest", fmt.Sprintf("Maximum number of entries per request are %d. You have sent %d.", maxEntries, len(ids)))
	}
	seen := map[string]bool{}
	for _, id := range ids {
		if !entryID.MatchString(id) {
			return withPrefix("InvalidBatchEntryId", "A batch entry id can only contain alphanumeric characters, hyphens and underscores. It can be at most 80 letters long.")
		}
		if seen[id] {
			return withPrefix("BatchEntryIdsNotDistinct", "Id "+id+" repeated.")
		}
		seen[id] = true
	}
	return nil
}

type sendBatchInput struct {
	queueInput
	Entries []sendEntry `json:"Entries" flat:"SendMessageBatchRequestEntry"`
}

type sendEntry struct {
	ID string `json:"Id"`
	newMessage
}

type sendBatchOutput struct {
	Successful []sentEntry   `json:"Successful,omitempty" flat:"SendMessageBatchResultEntry"`
	Failed     []failedEntry `json:"Failed,omitempty" flat:"BatchResultErrorEntry"`
}

type sentEntry struct {
	ID string `json:"Id"`
	sentMessage
}

func sendMessageBatch(ctx context.Context, c *call, in *sendBatchInput) (any, error) {
	ids, size := make([]string, len(in.Entries)), 0
	for i := range in.Entries {
		ids[i] = in.Entries[i].ID
		size += in.Entries[i].size()
		if isFIFO(c.queue) && in.Entries[i].Group == nil {
			return nil, invalidParameter("The request must contain the parameter MessageGroupId.")
		}
	}
	if err := checkEntries("SendMessageBatchRequestEntry", ids); err != nil {
		return nil, err
	}
	if size > limits.MaxMessageBytes {
		return nil, withPrefix("BatchRequestTooLong", fmt.Sprintf("Batch requests cannot be longer than %d bytes. You have sent %d bytes.", limits.MaxMessageBytes, size))
	}
	out := &sendBatchOutput{}
	var messages []*fsmpb.NewMessage
	var entries []*sendEntry // of messages
	for i := range in.Entries {
		m, err := in.Entries[i].encode(c)
		if err != nil {
			out.Failed = append(out.Failed, failed(ids[i], errorOf(err, c)))
			continue
		}
		messages, entries = append(messages, m), append(entries, &in.Entries[i])
	}
	if len(messages) == 0 {
		return out, nil
	}
	results, err := c.send(ctx, messages)
	if err != nil {
		return nil, err
	}
	for i, r := range results {
		if r.err != nil {
			out.Failed = append(out.Failed, failed(entries[i].ID, errorOf(r.err, c)))
		} else {
			out.Successful = append(out.Successful, sentEntry{entries[i].ID, c.sent(&entries[i].newMessage, r.number)})
		}
	}
	return out, nil
}

// entryResult is an entry of a batch that only has to name its ID.
type entryResult struct {
	ID string `json:"Id"`
}
