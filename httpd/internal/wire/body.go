package wire

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
)

const (
	// MaxBodyBytes limits message requests. With JSON escapes, a message of 1 MiB can take 6 MiB.
	MaxBodyBytes = 8 << 20
	// MaxSmallBodyBytes limits all other requests with a credential.
	MaxSmallBodyBytes = 64 << 10
	// MaxPublicBodyBytes limits requests without a credential.
	MaxPublicBodyBytes = 8 << 10
	// FreeBodyBytes need no quota, so slow requests without a credential cannot use it up.
	FreeBodyBytes = MaxPublicBodyBytes
	// firstBodyBytes is the initial size of the buffer, which doubles as the bytes arrive.
	firstBodyBytes = 4 << 10
	// MaxDiscardBytes limits how much the node reads of a rejected request. See discardBody in httpd.
	MaxDiscardBytes = 32 << 20
	// MaxBodyFields limits the JSON names in a body, because the decoder stores them to find
	// duplicates. A full batch has 34 for each message: Id, body, delay and ten attributes.
	MaxBodyFields = 40_000
	// FieldBytes is the memory for decoding a field, in addition to its text.
	FieldBytes = 128
)

// Reasons for not reading a body to its end.
var (
	ErrBodyTooLarge = errors.New("body too large")
	ErrBodiesFull   = errors.New("no memory left for bodies")
)

// ReadInto reads a body of at most limit bytes into b. declared is the Content-Length, or -1. It
// takes memory from the quota before it allocates it.
func ReadInto(b *bytes.Buffer, from io.Reader, declared, limit int64, held *quota.Holding) error {
	if declared > limit {
		return ErrBodyTooLarge
	}
	size := int64(firstBodyBytes)
	if declared >= 0 {
		size = min(size, declared+1) // one more byte to find the end
	}
	for {
		if size > FreeBodyBytes && !held.Grow(size) {
			return ErrBodiesFull
		}
		b.Grow(int(size) - b.Len())
		ended, err := fill(b, int(size), from)
		switch {
		case err != nil || ended:
			return err
		case size == limit:
			return expectEnd(from)
		case size >= MaxSmallBodyBytes && declared >= size:
			size = min(declared+1, limit)
		default:
			size = min(2*size, limit)
		}
	}
}

// CountFields counts the names in a JSON text. Each name has a colon outside of strings.
func CountFields(text []byte) int {
	n := 0
	for {
		quote := bytes.IndexByte(text, '"')
		if quote < 0 {
			return n + bytes.Count(text, []byte{':'})
		}
		n += bytes.Count(text[:quote], []byte{':'})
		text = afterString(text[quote+1:])
	}
}

// afterString returns the text after the string that text begins in.
func afterString(text []byte) []byte {
	for {
		end := bytes.IndexByte(text, '"')
		if end < 0 {
			return nil
		}
		unescaped := bytes.TrimRight(text[:end], `\`)
		text = text[end+1:]
		if (end-len(unescaped))%2 == 0 {
			return text
		}
	}
}

// expectEnd returns ErrBodyTooLarge if there is another byte.
func expectEnd(from io.Reader) error {
	switch _, err := io.ReadFull(from, make([]byte, 1)); err {
	case nil:
		return ErrBodyTooLarge
	case io.EOF:
		return nil
	default:
		return err
	}
}

// fill reads until b has size bytes or the body ends.
func fill(b *bytes.Buffer, size int, from io.Reader) (ended bool, err error) {
	for b.Len() < size {
		free := b.AvailableBuffer()
		n, err := from.Read(free[:size-b.Len()])
		b.Write(free[:n])
		if err == io.EOF {
			return true, nil
		}
		if err != nil {
			return false, err
		}
	}
	return false, nil
}

// BodyError translates an error of ReadInto for clients.
func BodyError(err error, limit int64, bodies *quota.Quota) error {
	switch {
	case errors.Is(err, ErrBodyTooLarge):
		return &errcode.Error{Code: apierror.CodeBodyTooLarge, Detail: fmt.Sprintf("The body must be at most %d bytes.", limit)}
	case errors.Is(err, ErrBodiesFull):
		return &errcode.Error{Code: cluster.CodeOverloaded, Cause: err, Detail: fmt.Sprintf(
			"This node has reached its memory limit for request bodies: %d MiB for all users, and %d MiB for one who is alone. Retry later or use another node.",
			bodies.Max>>20, bodies.MaxPerUser()>>20)}
	}
	return &errcode.Error{Code: apierror.CodeBodyUnreadable, Detail: "The body did not arrive completely.", Cause: err}
}

const (
	// maxKeptBuffer keeps large buffers away from small requests, whose memory nobody counts.
	maxKeptBuffer = 64 << 10
	// maxKeptLarge is the size of the largest buffer that is used again.
	maxKeptLarge = 2 << 20
)

// Buffers is a pool of byte buffers for requests and responses.
type Buffers struct{ pool, large sync.Pool }

func (p *Buffers) Get() *bytes.Buffer {
	if b, ok := p.pool.Get().(*bytes.Buffer); ok {
		return b
	}
	return new(bytes.Buffer)
}

// Sized returns a buffer with room for n bytes, and a large one with at most twice that.
func (p *Buffers) Sized(n int) *bytes.Buffer {
	if n <= maxKeptBuffer {
		b := p.Get()
		b.Grow(n)
		return b
	}
	if b, ok := p.large.Get().(*bytes.Buffer); ok && n <= b.Cap() && b.Cap() <= 2*n {
		return b
	}
	return bytes.NewBuffer(make([]byte, 0, n+n/4))
}

// Put returns a buffer to the pool. Nobody may use its bytes afterwards.
func (p *Buffers) Put(b *bytes.Buffer) {
	if b.Reset(); b.Cap() <= maxKeptBuffer {
		p.pool.Put(b)
	} else if b.Cap() <= maxKeptLarge {
		p.large.Put(b)
	}
}
