package httpd

import (
	"context"
	"fmt"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// maxEntryIDBytes limits the Id of a batch entry.
const maxEntryIDBytes = 80

// batchResponse is the response to a batch. Each entry is in one of the two lists, in the order of
// the request.
type batchResponse struct {
	Successful []batchSuccess `json:"Successful"`
	Failed     []batchFailure `json:"Failed"`
}

type batchSuccess struct {
	ID        string `json:"Id"`
	MessageID string `json:"MessageId,omitempty"` // of the sent message
	Duplicate bool   `json:"Duplicate,omitzero"`  // the ID is that of an earlier message with the same key

	State string     `json:"State,omitempty"` // of the returned message
	Until *timestamp `json:"Until,omitempty"` // end of its delay
	Queue string     `json:"Queue,omitempty"` // where it is now, if it has moved
}

type batchFailure struct {
	ID      string `json:"Id"`
	Code    string `json:"Code"`
	Message string `json:"Message"`
}

// add adds an entry, which has failed if the state machine has rejected it.
func (b *batchResponse) add(entry batchSuccess, rejected error) {
	if rejected == nil {
		b.Successful = append(b.Successful, entry)
		return
	}
	code, text := explainRejection(rejected)
	b.Failed = append(b.Failed, batchFailure{ID: entry.ID, Code: code, Message: text})
}

// batchResponseOf returns the response to a batch of changes. A rejection without a code is a success.
func batchResponseOf(ids []string, rejected []*fsmpb.Error) (out batchResponse) {
	for i, e := range rejected {
		out.add(batchSuccess{ID: ids[i]}, fsm.ErrorOf(e))
	}
	return out
}

// entry is the part that the entries of all batches have in common.
type entry struct {
	ID string `json:"Id"`
}

func (e entry) id() string { return e.ID }

// entryIDs returns the IDs of a batch. It rejects an empty batch and invalid or duplicate IDs.
func entryIDs[E interface{ id() string }](entries []E) ([]string, error) {
	if len(entries) == 0 {
		return nil, invalid("Entries", "be an array of 1 to %d elements", fsm.MaxBatchEntries)
	}
	ids, seen := make([]string, 0, len(entries)), make(map[string]bool, len(entries))
	for i, e := range entries {
		id := e.id()
		if id == "" || len(id) > maxEntryIDBytes || !isWord(id, "-_") {
			return nil, invalid(entryField(i, "Id"), "be 1 to %d characters of A-Z, a-z, 0-9, _ and -", maxEntryIDBytes)
		}
		if seen[id] {
			return nil, invalid(entryField(i, "Id"), "differ from the Id of every other entry")
		}
		ids, seen[id] = append(ids, id), true
	}
	return ids, nil
}

// reserveEntries reserves memory for the response to a batch. A batch must do it before it proposes
// anything, because its response may be read slowly or not at all.
func (s *Server) reserveEntries(r *request, ids []string) error {
	n := 0
	for _, id := range ids {
		n += len(id) + maxResultBytes
	}
	return s.responses.reserve(r.ctx, r.caller.ID, &r.held, int64(n))
}

// batchOf is the JSON of a batch.
type batchOf[E any] struct {
	Action  string         `json:"Action"`
	Entries boundedList[E] `json:"Entries"`
}

// readBatch returns the IDs and the entries of a batch, and reserves memory for its response.
func readBatch[E interface{ id() string }](s *Server, r *request) ([]string, []E, error) {
	var in batchOf[E]
	if err := decodeStrict(r.body, &in); err != nil {
		return nil, nil, err
	}
	ids, err := entryIDs(in.Entries)
	if err != nil {
		return nil, nil, err
	}
	return ids, in.Entries, s.reserveEntries(r, ids)
}

// entryField returns the name of a field for error messages.
func entryField(i int, field string) string { return fmt.Sprintf("Entries[%d].%s", i, field) }

// sendEntry is an entry of SendMessageBatch.
type sendEntry struct {
	entry
	sendFields
}

type sendBatch batchOf[sendEntry]

// encode validates the batch. One invalid entry rejects all of them.
func (b *sendBatch) encode(clock Node) (*outgoing, error) {
	ids, err := entryIDs(b.Entries)
	if err != nil {
		return nil, err
	}
	o := &outgoing{ids: ids, messages: make([]*fsmpb.NewMessage, 0, len(ids))}
	size := 0
	for i := range b.Entries {
		e := &b.Entries[i]
		if err := o.add(&e.sendFields, entryField(i, ""), clock); err != nil {
			return nil, err
		}
		size += e.size()
	}
	return o, checkSize(size)
}

func (s *Server) sendMessageBatch(ctx context.Context, r *request) (any, error) {
	var in sendBatch
	if err := decodeStrict(r.body, &in); err != nil {
		return nil, err
	}
	o, err := in.encode(s.node)
	if err != nil {
		return nil, err
	}
	if err := s.reserveEntries(r, o.ids); err != nil {
		return nil, err
	}
	sent, err := s.send(ctx, r, o)
	if err != nil {
		return nil, err
	}
	var out batchResponse
	for i, m := range fsm.SentMessages(sent, len(o.ids)) {
		out.add(batchSuccess{ID: o.ids[i], MessageID: fsm.MessageID(m.Number), Duplicate: m.Duplicate}, fsm.ErrorOf(m.Error))
	}
	return out, nil
}

type deleteEntry struct {
	entry
	messageName
	jobResult
}

type deleteBatch batchOf[deleteEntry]

// names validates the batch. One invalid entry rejects all of them.
func (b *deleteBatch) names() (ids []string, names []messageName, err error) {
	if ids, err = entryIDs(b.Entries); err != nil {
		return nil, nil, err
	}
	names = make([]messageName, len(b.Entries))
	for i := range b.Entries {
		names[i] = b.Entries[i].messageName
		if err := names[i].check(func(name string) string { return entryField(i, name) }); err != nil {
			return nil, nil, err
		}
	}
	return ids, names, nil
}

// results validates the results of the batch.
func (b *deleteBatch) results() ([]string, error) {
	results, size := make([]string, len(b.Entries)), 0
	for i, e := range b.Entries {
		if e.Result == "" {
			continue
		}
		if err := e.checkResult(entryField(i, ""), e.messageName); err != nil {
			return nil, err
		}
		results[i], size = e.Result, size+len(e.Result)
	}
	if size > fsm.MaxMessageBytes {
		return nil, invalid("Entries", "have at most %d bytes of Result together; these have %d", fsm.MaxMessageBytes, size)
	}
	return resultsOf(results...), nil
}

func (s *Server) deleteMessageBatch(ctx context.Context, r *request) (any, error) {
	var in deleteBatch
	if err := decodeStrict(r.body, &in); err != nil {
		return nil, err
	}
	ids, names, err := in.names()
	if err != nil {
		return nil, err
	}
	results, err := in.results()
	if err != nil {
		return nil, err
	}
	if err := s.reserveEntries(r, ids); err != nil {
		return nil, err
	}
	rejected, err := s.deleteNamed(ctx, r, names, results)
	if err != nil {
		return nil, err
	}
	return batchResponseOf(ids, rejected), nil
}
