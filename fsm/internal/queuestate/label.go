package queuestate

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// GroupLabel stands for the group of a job. Children, follow-up jobs and the copies of a topic inherit that.
const GroupLabel = "group"

// LabelIn returns the attribute that a label names, or nil.
func LabelIn(attributes []*fsmpb.Attribute, label string) *fsmpb.Attribute {
	for _, a := range attributes {
		if a.Name == label && label != GroupLabel {
			return a
		}
	}
	return nil
}

// ValueOfLabel returns the text or the bytes of an attribute as a label's value.
func ValueOfLabel(a *fsmpb.Attribute) string { return a.GetStringValue() + string(a.GetBinaryValue()) }

// HasLabels reports whether a queue indexes its jobs by labels.
func (q *Queue) HasLabels() bool { return len(q.Rec.Settings.GetLabels()) > 0 }

// LabelHashBytes is the size of the hash of a label with its value.
const LabelHashBytes = 8

// LabelHashes returns the hashes of the labels of a job or a filter, one after the other.
func LabelHashes(labels []string, group string, attributes []*fsmpb.Attribute) []byte {
	hashes := make([]byte, 0, len(labels)*LabelHashBytes)
	for _, label := range labels {
		if a := LabelIn(attributes, label); a != nil {
			hashes = appendLabelHash(hashes, label, ValueOfLabel(a))
		} else if label == GroupLabel && group != "" {
			hashes = appendLabelHash(hashes, label, group)
		}
	}
	return hashes
}

// appendLabelHash uses SHA-256, so that no sender can slow down the search for the value of another one.
func appendLabelHash(hashes []byte, name, value string) []byte {
	sum := sha256.Sum256([]byte(name + "\x00" + value))
	return append(hashes, sum[:LabelHashBytes]...)
}

// LabelKey returns the key of a job in the index of a label.
func LabelKey(queue uint64, hash []byte, number uint64) []byte {
	return store.LabelKey(queue, binary.BigEndian.Uint64(hash), number)
}

// HashesOf returns the hashes under which a queue indexes a job.
func (q *Queue) HashesOf(job *fsmpb.Message) []byte {
	return LabelHashes(q.Rec.Settings.GetLabels(), job.Group, codec.ContentOf(job.Content).Attributes)
}

// IndexesLabelsOf reports whether the job with a number belongs in the index.
func (q *Queue) IndexesLabelsOf(number uint64) bool {
	return q.HasLabels() && (number < q.Rec.Unindexed.GetFirst() || number >= q.Rec.Unindexed.GetEnd())
}
