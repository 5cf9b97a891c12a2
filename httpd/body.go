package httpd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
)

const (
	// maxBodyBytes limits message requests. With JSON escapes, a message of 1 MiB can take 6 MiB.
	maxBodyBytes = 8 << 20
	// maxSmallBodyBytes limits all other requests with a credential.
	maxSmallBodyBytes = 64 << 10
	// maxPublicBodyBytes limits requests without a credential.
	maxPublicBodyBytes = 8 << 10
	// freeBodyBytes need no quota, so slow requests without a credential cannot use it up.
	freeBodyBytes = maxPublicBodyBytes
	// firstBodyBytes is the initial size of the buffer, which doubles as the bytes arrive.
	firstBodyBytes = 4 << 10
	// maxDiscardBytes limits how much the node reads of a rejected request. See discardBody.
	maxDiscardBytes = 32 << 20
	// maxBodyFields limits the JSON names in a body, because the decoder stores them to find
	// duplicates. A full batch has 34 for each message: Id, body, delay and ten attributes.
	maxBodyFields = 40_000
	// fieldBytes is the memory for decoding a field, in addition to its text.
	fieldBytes = 128
)

// Reasons for not reading a body to its end.
var (
	errBodyTooLarge = errors.New("body too large")
	errBodiesFull   = errors.New("no memory left for bodies")
)

// maxBodyOf returns the limit for the body of a request.
func maxBodyOf(rt *route, r *request) int64 {
	switch {
	case r.caller.ID == 0:
		return maxPublicBodyBytes
	case rt.path == messagePath, rt.path == sqsPath, rt.access == browser:
		return maxBodyBytes
	}
	return maxSmallBodyBytes
}

// readBody reads the body into b. The caller must release held when it no longer uses the body,
// even after an error.
func (s *Server) readBody(rt *route, r *request, b *bytes.Buffer) (held *holding, err error) {
	held = &holding{quota: s.bodies, user: r.caller.ID}
	if e := r.http.Header.Get("Content-Encoding"); e != "" && e != "identity" {
		return held, &fsm.Error{Code: codeUnsupportedEncoding, Detail: "The body must not be compressed: send it without Content-Encoding."}
	}
	limit := maxBodyOf(rt, r)
	if err := readInto(b, r.http.Body, r.http.ContentLength, limit, held); err != nil {
		return held, s.bodyError(err, limit)
	}
	r.body = b.Bytes()
	if len(r.body) <= freeBodyBytes {
		return held, nil
	}
	fields := countFields(r.body)
	if fields > maxBodyFields {
		return held, &fsm.Error{Code: fsm.CodeInvalid, Detail: fmt.Sprintf("The body must have at most %d fields, those of inner objects included.", maxBodyFields)}
	}
	if !held.grow(held.n + int64(fields)*fieldBytes) {
		return held, s.bodyError(errBodiesFull, limit)
	}
	return held, nil
}

// readInto reads a body of at most limit bytes into b. declared is the Content-Length, or -1. It
// takes memory from the quota before it allocates it.
func readInto(b *bytes.Buffer, from io.Reader, declared, limit int64, held *holding) error {
	if declared > limit {
		return errBodyTooLarge
	}
	size := int64(firstBodyBytes)
	if declared >= 0 {
		size = min(size, declared+1) // one more byte to find the end
	}
	for {
		if size > freeBodyBytes && !held.grow(size) {
			return errBodiesFull
		}
		b.Grow(int(size) - b.Len())
		ended, err := fill(b, int(size), from)
		switch {
		case err != nil || ended:
			return err
		case size == limit:
			return expectEnd(from)
		case size >= maxSmallBodyBytes && declared >= size:
			size = min(declared+1, limit)
		default:
			size = min(2*size, limit)
		}
	}
}

// countFields counts the names in a JSON text. Each name has a colon outside of strings.
func countFields(text []byte) int {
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

// expectEnd returns errBodyTooLarge if there is another byte.
func expectEnd(from io.Reader) error {
	switch _, err := io.ReadFull(from, make([]byte, 1)); err {
	case nil:
		return errBodyTooLarge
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

func (s *Server) bodyError(err error, limit int64) error {
	switch {
	case errors.Is(err, errBodyTooLarge):
		return &fsm.Error{Code: codeBodyTooLarge, Detail: fmt.Sprintf("The body must be at most %d bytes.", limit)}
	case errors.Is(err, errBodiesFull):
		return &fsm.Error{Code: cluster.CodeOverloaded, Cause: err, Detail: fmt.Sprintf(
			"This node has reached its memory limit for request bodies: %d MiB for all users, and %d MiB for one. Retry later or use another node.",
			s.bodies.max>>20, s.bodies.maxPerUser()>>20)}
	}
	return &fsm.Error{Code: codeBodyUnreadable, Detail: "The body did not arrive completely.", Cause: err}
}

// discardBody reads the rest of a rejected request, because many clients send everything before
// they read the response. Otherwise they would only see a broken connection.
func discardBody(r *request) {
	if r.http.Header.Get("Expect") != "" || r.http.ContentLength > maxDiscardBytes {
		return // the connection closes after the response
	}
	// The response will get the same error from the connection.
	_, _ = io.CopyN(io.Discard, r.http.Body, maxDiscardBytes)
}

const (
	// maxKeptBuffer keeps large buffers away from small requests, whose memory nobody counts.
	maxKeptBuffer = 64 << 10
	// maxKeptLarge is the size of the largest buffer that is used again.
	maxKeptLarge = 2 << 20
)

// buffers is a pool of byte buffers for requests and responses.
type buffers struct{ pool, large sync.Pool }

func (p *buffers) get() *bytes.Buffer {
	if b, ok := p.pool.Get().(*bytes.Buffer); ok {
		return b
	}
	return new(bytes.Buffer)
}

// sized returns a buffer with room for n bytes, and a large one with at most twice that.
func (p *buffers) sized(n int) *bytes.Buffer {
	if n <= maxKeptBuffer {
		b := p.get()
		b.Grow(n)
		return b
	}
	if b, ok := p.large.Get().(*bytes.Buffer); ok && n <= b.Cap() && b.Cap() <= 2*n {
		return b
	}
	return bytes.NewBuffer(make([]byte, 0, n+n/4))
}

// put returns a buffer to the pool. Nobody may use its bytes afterwards.
func (p *buffers) put(b *bytes.Buffer) {
	if b.Reset(); b.Cap() <= maxKeptBuffer {
		p.pool.Put(b)
	} else if b.Cap() <= maxKeptLarge {
		p.large.Put(b)
	}
}
