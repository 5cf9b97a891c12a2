package joboutput

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

func TestCharactersCanBeSplitBetweenWrites(t *testing.T) {
	var b Buffer
	for _, c := range []byte("a€\xffb😀\xe2\x82") {
		b.Add([]byte{c})
		if text := b.All().Text; !utf8.ValidString(text) {
			t.Fatalf("the buffer has %q", text)
		}
	}
	b.Close()
	b.Add([]byte("late"))
	if got, want := b.All(), (Part{0, "a€\uFFFDb😀\uFFFD"}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestFloodKeepsTheNewestTextInBoundedMemory(t *testing.T) {
	var b Buffer
	flood := strings.Repeat("€", 5*maxBytes) + "last"
	b.Add([]byte(flood))
	got := b.All()
	if got.Text != flood[got.Offset:] || !utf8.ValidString(got.Text) || len(got.Text) < maxBytes-2 {
		t.Errorf("the buffer has %d bytes at %d, of %d", len(got.Text), got.Offset, len(flood))
	}
	if size := cap(b.text) + cap(b.partial); size > 4*maxBytes {
		t.Errorf("the buffer takes %d bytes", size)
	}
}

func TestRenewalsArePacedAndRepeatUntilConfirmed(t *testing.T) {
	var b Buffer
	before := time.Now()
	b.Add([]byte(strings.Repeat("€", bytesPerSecond)))
	if b.IsDue(before) {
		t.Error("the text is due at once")
	}
	now := time.Now().Add(delay)
	first := b.Next(now)
	if len(first.Text) != bytesPerSecond-1 || b.IsDue(now.Add(900*time.Millisecond)) {
		t.Errorf("the first part has %d bytes, and the next one is due at %s", len(first.Text), b.due.Sub(now))
	}
	if again := b.Next(now.Add(time.Second)); again != first {
		t.Errorf("without a confirmation, the next part begins at %d", again.Offset)
	}
	b.Confirm(first)
	if next := b.Next(now.Add(2 * time.Second)); next.Offset != int64(len(first.Text)) {
		t.Errorf("after the confirmation, the next part begins at %d", next.Offset)
	}
}

func TestLateConfirmationDropsNoNewerText(t *testing.T) {
	var b Buffer
	b.Add([]byte("a"))
	older := b.All()
	b.Add([]byte("b"))
	newer := b.All()
	b.Add([]byte("c"))
	b.Confirm(newer)
	b.Confirm(older)
	if got, want := b.All(), (Part{2, "c"}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
