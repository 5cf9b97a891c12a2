package store

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"
)

// These keys belong to the store and not to the replicated state. They sort before all keys of the
// schema.
const (
	formatKey        = "\x00f" // versions of layout and schema, 4 bytes each
	installedKey     = "\x00i" // index and term of the last installed snapshot, 8 bytes each
	positionKey      = "\x00p" // index and term, 8 bytes each
	configurationKey = "\x00r" // index of the configuration, 8 bytes, and the configuration in Raft's encoding
)

// layout is the version of the store's own keys and directories.
const layout = 1

// Position is the part of the Raft log that the store holds.
type Position struct {
	// Index and Term belong to the last applied command or configuration, and are 0 in an empty
	// store. Raft does not pass other entries to the state machine, so they do not change the
	// position.
	Index, Term uint64
	// Configuration is the member list at Index. The entry at ConfigurationIndex has set it.
	Configuration      raft.Configuration
	ConfigurationIndex uint64
}

// Mark is a position in the Raft log.
type Mark struct{ Index, Term uint64 }

func (m Mark) encode() []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 16), m.Index)
	return binary.BigEndian.AppendUint64(b, m.Term)
}

func decodeMark(b []byte) (Mark, error) {
	if len(b) != 16 {
		return Mark{}, fmt.Errorf("a place in the log has %d bytes instead of 16", len(b))
	}
	return Mark{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}, nil
}

// writePosition adds p to the batch. It writes the member list only if it differs from that of
// last.
func writePosition(b *pebble.Batch, p, last Position) error {
	if err := b.Set([]byte(positionKey), Mark{p.Index, p.Term}.encode(), nil); err != nil {
		return err
	}
	if p.ConfigurationIndex == last.ConfigurationIndex {
		return nil
	}
	v := binary.BigEndian.AppendUint64(nil, p.ConfigurationIndex)
	return b.Set([]byte(configurationKey), append(v, raft.EncodeConfiguration(p.Configuration)...), nil)
}

// readPosition returns the position of a Pebble directory or snapshot, or the zero Position if it
// is empty.
func readPosition(r pebble.Reader) (Position, error) {
	mark, err := readMark(r, positionKey)
	if err != nil {
		return Position{}, wrap("read applied position", err)
	}
	p := Position{Index: mark.Index, Term: mark.Term}
	v, err := get(r, configurationKey)
	if err != nil {
		return Position{}, wrap("read configuration", err)
	}
	if v != nil {
		if len(v) < 8 {
			return Position{}, fmt.Errorf("read configuration: %d bytes are too few", len(v))
		}
		p.ConfigurationIndex = binary.BigEndian.Uint64(v)
		p.Configuration = raft.DecodeConfiguration(v[8:])
	}
	return p, nil
}

// readMark returns the mark under key, or zero.
func readMark(r pebble.Reader, key string) (Mark, error) {
	v, err := get(r, key)
	if err != nil || v == nil {
		return Mark{}, err
	}
	return decodeMark(v)
}

// encodeFormat returns the value of formatKey.
func encodeFormat(schema uint32) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, layout), schema)
}

// checkFormat returns an error if the store has another layout or schema.
func checkFormat(r pebble.Reader, schema uint32) error {
	v, err := get(r, formatKey)
	if err != nil {
		return wrap("read format", err)
	}
	if len(v) != 8 {
		return errors.New("the directory holds no FastQueue state")
	}
	haveLayout, haveSchema := binary.BigEndian.Uint32(v), binary.BigEndian.Uint32(v[4:])
	if haveLayout != layout || haveSchema != schema {
		return refusal{fmt.Errorf("the state has format %d.%d and this version reads %d.%d only: start the version that wrote it",
			haveLayout, haveSchema, layout, schema)}
	}
	return nil
}

// get returns a copy of a value, or nil if the key does not exist.
func get(r pebble.Reader, key string) ([]byte, error) {
	v, closer, err := r.Get([]byte(key))
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	v = append([]byte{}, v...)
	return v, closer.Close()
}
