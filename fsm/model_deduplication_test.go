package fsm

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
)

// modelKey is a deduplication key that is taken.
type modelKey struct {
	text    string
	number  uint64 // of the first message
	untilMS int64  // 0: until the message is deleted, moved or dead
}

// KeyOf returns the text of a new message's key, with its group if keys belong to groups.
func (q *modelQueue) keyOf(n *fsmpb.NewMessage) string { return q.inGroup(n.Group, q.ownKey(n)) }

// ownKey returns the key of a new message without its group.
func (q *modelQueue) ownKey(n *fsmpb.NewMessage) string {
	key := n.Key
	if key == "" && q.settings.DeduplicateContent != 0 {
		content := &fsmpb.Content{}
		if err := codec.Decode(n.Content, content); err != nil {
			content.Body = string(n.Content)
		}
		key = fmt.Sprintf("%x", sha256.Sum256([]byte(content.Body)))
	}
	return key
}

func (q *modelQueue) inGroup(group, key string) string {
	if key != "" && q.settings.DeduplicatePerGroup != 0 {
		return group + "\x00" + key
	}
	return key
}

// takenBy returns the number of the first message with a key, or 0 if the key is free.
func (q *modelQueue) takenBy(m *model, text string) uint64 {
	m.freeKeys(q, func(k *modelKey) bool { return k.text == text && k.untilMS != 0 && k.untilMS <= m.now })
	for _, k := range q.keys {
		if k.text == text {
			return k.number
		}
	}
	return 0
}

func (m *model) takeKey(q *modelQueue, text string, number uint64, window uint32) {
	if text == "" {
		return
	}
	k := &modelKey{text: text, number: number}
	if window > 0 {
		k.untilMS = m.now + int64(window)*1000
		m.wakeBy(q, "keys", k.cleanupMS())
	}
	q.keys = append(q.keys, k)
}

// cleanupMS returns when the record of a key is deleted, which is at the next full second.
func (k *modelKey) cleanupMS() int64 {
	ms := k.untilMS
	for ms%1000 != 0 {
		ms++
	}
	return ms
}

// freeUnique frees the key of a message unless it is taken for a time.
func (m *model) freeUnique(q *modelQueue, number uint64) {
	m.freeKeys(q, func(k *modelKey) bool { return k.number == number && k.untilMS == 0 })
}

// freeKeys frees some keys. They go on naming their jobs. It returns the size of these.
func (m *model) freeKeys(q *modelQueue, these func(*modelKey) bool) (bytes int) {
	for _, k := range q.keys {
		if !these(k) {
			continue
		}
		if x := q.job(k.number); x != nil {
			x.name = k.text
			if k.untilMS != 0 {
				x.keepsKey = x.place == "dead" && q.keepsKeyOf(x)
				m.note("a dead job keeps its key beyond its window", x.keepsKey)
			}
			bytes += len(x.content)
		}
	}
	q.keys = slices.DeleteFunc(q.keys, these)
	return bytes
}

// keysDue deletes the records of expired keys for one turn. One with a large job counts as several.
func (m *model) keysDue(q *modelQueue) (deleted int, more bool) {
	m.unplan(q, "keys")
	for ; ; deleted++ {
		var first *modelKey
		for _, k := range q.keys {
			if k.untilMS != 0 && (first == nil || k.cleanupMS() < first.cleanupMS() || k.cleanupMS() == first.cleanupMS() && k.number < first.number) {
				first = k
			}
		}
		switch {
		case first == nil:
			return deleted, false
		case first.cleanupMS() > m.now:
			m.wake(q, "keys", first.cleanupMS())
			return deleted, false
		case deleted >= m.budget.duePerTurn:
			return deleted, true
		}
		deleted += m.freeKeys(q, func(k *modelKey) bool { return k == first }) * m.budget.duePerEntry / m.budget.expiredBytes
	}
}

// withoutKey returns the ID of the job that a key names, or an error code.
func (m *model) withoutKey(q *modelQueue, r *fsmpb.Receipt) (id *fsmpb.Receipt, code string) {
	if q.settings.DeduplicatePerGroup != 0 && r.Group == "" {
		return nil, errcode.Invalid
	}
	text := q.inGroup(r.Group, r.Key)
	number := q.takenBy(m, text)
	if q.find(number) == nil && (!r.Ended || q.findFinished(number) == nil) {
		number = cmp.Or(q.newest(r.Ended, func(x *modelMessage) bool { return x.name == text }), number)
	}
	if number == 0 {
		return nil, errcode.MessageNotFound
	}
	return &fsmpb.Receipt{Number: number}, ""
}

// deduplicationKey is empty for most messages.
func (s *speaker) deduplicationKey(t *rapid.T) string {
	return one(t, "deduplication key", []string{"", "", "", "", "j1", "j1", "j2", "j3"})
}

func (k *modelKey) line(queue uint64) string {
	return fmt.Sprintf("deduplication key %d/%q of %d until %d", queue, k.text, k.number, k.untilMS)
}
