package codec

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// fastMessage has the methods that protoc-gen-go-vtproto generates for hot messages. They use no reflection and do not check
// that strings are valid UTF-8. Nodes check that before they add a command to the log.
type fastMessage interface {
	SizeVT() int
	MarshalToSizedBufferVT([]byte) (int, error)
	UnmarshalVT([]byte) error
}

// Decode reads a command or a record. Generated code rejects a few encodings that protobuf accepts,
// such as a known field of another type, so protobuf decides in the end.
func Decode(b []byte, m proto.Message) error {
	if fast, ok := m.(fastMessage); ok && fast.UnmarshalVT(b) == nil {
		return nil
	}
	return proto.Unmarshal(b, m)
}

// AppendTo appends the encoding of a message, with the fields in the order of their numbers.
func AppendTo(b []byte, m proto.Message) ([]byte, error) {
	fast, ok := m.(fastMessage)
	if !ok {
		return proto.MarshalOptions{Deterministic: true}.MarshalAppend(b, m)
	}
	start, size := len(b), fast.SizeVT()
	b = slices.Grow(b, size)[:start+size]
	if _, err := fast.MarshalToSizedBufferVT(b[start:]); err != nil {
		return nil, fmt.Errorf("encode %s: %w", m.ProtoReflect().Descriptor().Name(), err)
	}
	return b, nil
}

// ContentOf decodes the content of a message.
func ContentOf(encoded []byte) *fsmpb.Content {
	content := &fsmpb.Content{}
	if Decode(encoded, content) != nil { // no client can send this
		return &fsmpb.Content{Body: string(encoded)}
	}
	return content
}
