package wire

import (
	"bytes"
	"encoding/hex"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Different parts have different hashes, even if their concatenations are equal.
func TestRequestHashesDiffer(t *testing.T) {
	message := func(content string, delay uint32) *fsmpb.NewMessage {
		return &fsmpb.NewMessage{Content: []byte(content), DelayS: &delay}
	}
	seen := map[string]int{}
	for i, hash := range [][]byte{
		requestHash("SendMessage", nil, []*fsmpb.NewMessage{message("ab", 0)}),
		requestHash("SendMessage", nil, []*fsmpb.NewMessage{message("a", 0)}),
		requestHash("SendMessage", nil, []*fsmpb.NewMessage{message("ab", 256)}),
		requestHash("SendMessageBatch", []string{"a"}, []*fsmpb.NewMessage{message("b", 0)}),
		requestHash("SendMessageBatch", []string{"ab"}, []*fsmpb.NewMessage{message("", 0)}),
		requestHash("SendMessageBatch", []string{""}, []*fsmpb.NewMessage{message("ab", 0)}),
		requestHash("SendMessageBatch", []string{"a", "b"}, []*fsmpb.NewMessage{message("", 0), message("", 0)}),
		requestHash("SendMessageBatch", []string{"b", "a"}, []*fsmpb.NewMessage{message("", 0), message("", 0)}),
		requestHash("SendMessage", nil, []*fsmpb.NewMessage{{Content: []byte("ab"), Group: "a"}}),
		requestHash("SendMessage", nil, []*fsmpb.NewMessage{{Content: []byte("ab"), Key: "a"}}),
		requestHash("SendMessage", nil, []*fsmpb.NewMessage{{Content: []byte("ab"), Group: "a", Key: "b"}}),
		requestHash("SendMessage", nil, []*fsmpb.NewMessage{{Content: []byte("ab"), Group: "ab"}}),
		requestHash("SendMessage", nil, []*fsmpb.NewMessage{{Content: []byte("ab"), Priority: 1}}),
		requestHash("SendMessage", nil, []*fsmpb.NewMessage{{Content: []byte("ab"), Priority: -1}}),
	} {
		if j, ok := seen[string(hash)]; ok {
			t.Errorf("requests %d and %d have one hash", i, j)
		}
		seen[string(hash)] = i
	}
	again := requestHash("SendMessage", nil, []*fsmpb.NewMessage{message("ab", 0)})
	if first := requestHash("SendMessage", nil, []*fsmpb.NewMessage{message("ab", 0)}); !bytes.Equal(first, again) {
		t.Error("one request has two hashes")
	}
}

// A retry can reach another version of FastQueue, so the hash of a message without new fields must never change.
func TestRequestHashIsStable(t *testing.T) {
	hash := requestHash("SendMessageBatch", []string{"a", "b"}, []*fsmpb.NewMessage{{Content: []byte("x")}, {Content: []byte("y"), DelayS: new(uint32(3))}})
	if got := hex.EncodeToString(hash); got != "539ee66ce7d29262349235154893a8f5a734955972ae92998ed63207fae1f5af" {
		t.Errorf("the hash is now %s", got)
	}
	hash = requestHash("SendMessage", nil, []*fsmpb.NewMessage{{Content: []byte("x"), Group: "g", Key: "k", Priority: -3}})
	if got := hex.EncodeToString(hash); got != "f42e7d73d1730a298e52ffdee183d5fd54897a1a88ea5cf8f4d8adeb0a5a4c6a" {
		t.Errorf("the hash with all fields of release 0.2 is now %s", got)
	}
}
