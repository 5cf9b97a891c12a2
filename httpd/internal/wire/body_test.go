package wire

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/httpd/internal/quota"
)

// The node allocates memory only for bytes that have arrived, and only if the quota has it.
func TestBodiesReserveMemoryFirst(t *testing.T) {
	for _, c := range []struct {
		declared, sent int64
		max            int64 // of the quota
		held           int64
		err            error
	}{
		{0, 0, 100, 0, nil},
		{FreeBodyBytes - 1, FreeBodyBytes - 1, 100, 0, nil},
		{FreeBodyBytes, FreeBodyBytes, 100, 0, ErrBodiesFull},
		{64 << 10, FreeBodyBytes - 1, 1 << 20, 0, nil},
		{64 << 10, FreeBodyBytes, 1 << 20, 2 * FreeBodyBytes, nil},
		{-1, 10_000, 1 << 20, 4 * firstBodyBytes, nil},
		{1 << 20, 1 << 20, 1 << 19, 64 << 10, ErrBodiesFull},
		{-1, 1 << 20, 1 << 19, 1 << 18, ErrBodiesFull},
		{-1, MaxBodyBytes, 16 << 20, MaxBodyBytes, nil},
		{-1, MaxBodyBytes + 1, 16 << 20, MaxBodyBytes, ErrBodyTooLarge},
		{MaxBodyBytes + 1, 0, 16 << 20, 0, ErrBodyTooLarge},
	} {
		t.Run(fmt.Sprint(c.declared, c.sent), func(t *testing.T) {
			held := &quota.Holding{Quota: quota.New(c.max)}
			var b bytes.Buffer
			err := ReadInto(&b, strings.NewReader(strings.Repeat("x", int(c.sent))), c.declared, MaxBodyBytes, held)
			if !errors.Is(err, c.err) || err == nil && int64(b.Len()) != c.sent {
				t.Errorf("read %d bytes: %v, want %v", b.Len(), err, c.err)
			}
			if held.N != c.held || int64(b.Cap()) > max(held.N, FreeBodyBytes)*5/4 {
				t.Errorf("%d bytes are paid for, want %d; %d are taken", held.N, c.held, b.Cap())
			}
		})
	}
}

func TestFieldsAreCounted(t *testing.T) {
	for text, want := range map[string]int{
		``: 0, `{}`: 0, `[1,2]`: 0, `{"a":1}`: 1, `{"a":{"b":":"},"c":[{"d":0}]}`: 4, `{"a":"\":\\","b":"\\\":"}`: 2, `{"a":"`: 1, `{"a`: 0, `:`: 1,
	} {
		if got := CountFields([]byte(text)); got != want {
			t.Errorf("%s has %d fields, want %d", text, got, want)
		}
	}
}
