package history

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
)

// An encoded history has this header, a saved in the format of package gob, and the CRC-32 of both.
// gob finds fields by name, so the names below and those in their types are permanent.
const header = "FastQueue history 1\n"

type saved struct {
	Owner   string
	Index   uint64
	SinceMS int64
	Minute  uint32
	Streaks map[string]Streak
	Queues  []savedQueue
}

type savedQueue struct {
	Name     string
	Samples  []stored
	Releases []Release
}

// Update runs record, which adds the log entries up to an index. Encode sees all of that or nothing.
func (h *History) Update(index uint64, record func()) {
	h.updating.Lock()
	defer h.updating.Unlock()
	record()
	h.index.Store(index)
}

// Index returns the last log entry that the history includes.
func (h *History) Index() uint64 { return h.index.Load() }

// Encode returns the history for Decode. owner names the node whose log the index refers to.
func (h *History) Encode(owner string) ([]byte, error) {
	b := bytes.NewBufferString(header)
	if err := gob.NewEncoder(b).Encode(h.copy(owner)); err != nil {
		return nil, fmt.Errorf("encode history: %w", err)
	}
	return binary.BigEndian.AppendUint32(b.Bytes(), crc32.ChecksumIEEE(b.Bytes())), nil
}

// copy lets Encode do its slow part without blocking the state machine.
func (h *History) copy(owner string) *saved {
	h.updating.Lock()
	defer h.updating.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	all := &saved{owner, h.Index(), h.sinceMS, h.minute, maps.Clone(h.streaks), make([]savedQueue, 0, len(h.queues))}
	for name, s := range h.queues {
		s.updateTimes()
		all.Queues = append(all.Queues, savedQueue{name, slices.Clone(s.samples), slices.Clone(s.releases)})
	}
	return all
}

// Decode returns the history that Encode has written for the same owner.
func Decode(b []byte, owner string) (*History, error) {
	end := len(b) - crc32.Size
	if end < len(header) || !bytes.HasPrefix(b, []byte(header)) {
		return nil, errors.New("it has an unknown format")
	}
	if binary.BigEndian.Uint32(b[end:]) != crc32.ChecksumIEEE(b[:end]) {
		return nil, errors.New("it is damaged or incomplete")
	}
	var all saved
	if err := gob.NewDecoder(bytes.NewReader(b[len(header):end])).Decode(&all); err != nil {
		return nil, fmt.Errorf("it has an unknown format: %w", err)
	}
	if all.Owner != owner {
		return nil, fmt.Errorf("it belongs to the node %q", all.Owner)
	}
	h := &History{sinceMS: all.SinceMS, minute: all.Minute, streaks: all.Streaks}
	h.index.Store(all.Index)
	if len(all.Queues) > 0 {
		h.queues = make(map[string]*series, len(all.Queues))
	}
	for _, q := range all.Queues {
		h.queues[q.Name] = &series{samples: q.Samples, releases: q.Releases}
		h.releases += len(q.Releases)
	}
	return h, nil
}
