package txn

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// Txn is what each part of the state machine needs to apply a log entry.
type Txn struct {
	Batch   *store.Batch // of the current entries. Between two batches it is empty and only used for reading
	Now     int64        // latest time of all entries in ms
	NextID  uint64       // see NewID
	Corrupt func(error)  // stops the node, because the state or an entry is damaged. It does not return
}

// NewID returns the next ID. Users, queues, logins, API keys and sessions share one sequence.
func (t *Txn) NewID() uint64 {
	id := t.NextID
	t.NextID++
	return id
}

// Encode encodes a record. There are no maps, so equal records have equal bytes.
func (t *Txn) Encode(m proto.Message) []byte {
	b, err := codec.AppendTo(nil, m)
	if err != nil {
		t.Corrupt(err)
	}
	return b
}

// EncodeMessage does the same as Encode. It saves an allocation for each message, because m does
// not become an interface.
func (t *Txn) EncodeMessage(m *fsmpb.Message) []byte {
	b, err := m.MarshalVT()
	if err != nil {
		t.Corrupt(err)
	}
	return b
}

// Decode reads a record that the state machine wrote.
func (t *Txn) Decode(key, value []byte, m proto.Message) {
	if err := codec.Decode(value, m); err != nil {
		t.Corrupt(fmt.Errorf("record under %q: %w", string(key), err)) // a copy, as in Batch.read
	}
}

// StoredRecord returns the value of a record that must exist.
func (t *Txn) StoredRecord(key []byte) []byte {
	v, ok := t.Batch.Get(key)
	if !ok {
		t.Corrupt(fmt.Errorf("the record under %q is missing", string(key))) // a copy, as in Batch.read
	}
	return v
}

// Scanner reads the store while the state is loaded.
type Scanner interface {
	Get(key []byte) ([]byte, bool)
	Scan(lower, upper []byte, f func(key, value []byte) bool)
}

// TimerSetter moves the timer whose time a record has in field. The time 0 removes it.
type TimerSetter func(field *int64, kind store.DueKind, owner uint64, at int64)
