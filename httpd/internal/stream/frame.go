package stream

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/traffic"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
	"github.com/fastqueue/fastqueue/internal/rawframe"
)

const (
	MaxFrameOperations = 1_000
	// maxOperationNumber is the largest whole number that JavaScript can represent.
	maxOperationNumber = 1<<53 - 1
)

// frame is a frame of a client. Operations of the same kind are in one list, which has the name of their Action.
type frame struct {
	time       int64  // of the latest frame of the node
	lowestOpen uint64 // the client will not repeat lower numbers
	operations []operation

	held  quota.Holding // memory for the frame and its commands
	users atomic.Int32  // of held
}

// operation is an element of a list in a frame.
type operation struct {
	number uint64
	fields operationFields // nil: see err
	err    error           // why the operation is invalid
}

// operationFields is the JSON of one kind of operation.
type operationFields interface{ operationNumber() uint64 }

// numbered is the field that all operations have.
type numbered struct {
	Number uint64 `json:"Number"`
}

func (n *numbered) operationNumber() uint64 { return n.Number }

// operationKinds returns empty fields for each name of a list.
var operationKinds = map[string]func() operationFields{
	"SendMessage":             func() operationFields { return &streamSend{} },
	"DeleteMessage":           func() operationFields { return &streamDelete{} },
	"ReturnMessage":           func() operationFields { return &streamReturn{} },
	"ChangeMessageVisibility": func() operationFields { return &streamChange{} },
	"RenewLease":              func() operationFields { return &streamChange{renewal: true} },
	"SignalMessage":           func() operationFields { return &streamSignal{} },
	"StopMessage":             func() operationFields { return &streamStop{} },
	"PeekMessage":             func() operationFields { return &streamPeek{} },
	"Subscribe":               func() operationFields { return &subscribe{} },
	"SetCredit":               func() operationFields { return &setCredit{} },
	"Unsubscribe":             func() operationFields { return &unsubscribe{} },
	"Heartbeat":               func() operationFields { return &heartbeat{} },
}

// release frees the memory of the frame after its last user.
func (f *frame) release() {
	if f.users.Add(-1) == 0 {
		f.held.Release()
	}
}

// readFrame reads a frame and starts its operations. An *errcode.Error is a reason to close the stream.
func (st *stream) readFrame(kind websocket.MessageType, r io.Reader) error {
	if kind != websocket.MessageText && !st.rawBodies {
		return apierror.Invalid("A frame", "be text, not binary, unless the header FastQueue-Features has %s", rawframe.Feature)
	}
	h := st.hub
	f, b := &frame{held: quota.Holding{Quota: h.Bodies, User: st.caller.ID}}, h.Buffers.Get()
	defer h.Buffers.Put(b)
	f.users.Store(1)
	defer f.release()
	operations := 0
	defer func() {
		h.Metrics.CountCaller(&st.caller, traffic.Counts{Requests: int64(operations), Bytes: int64(b.Len())})
	}()
	switch err := wire.ReadInto(b, r, -1, wire.MaxBodyBytes, &f.held); {
	case errors.Is(err, wire.ErrBodyTooLarge):
		return &errcode.Error{Code: apierror.CodeBodyTooLarge, Detail: fmt.Sprintf("A frame must be at most %d bytes.", wire.MaxBodyBytes)}
	case errors.Is(err, wire.ErrBodiesFull):
		return wire.BodyError(err, wire.MaxBodyBytes, h.Bodies)
	case err != nil:
		return err
	}
	text, bodies, ok := rawframe.Split(kind, b.Bytes())
	if !ok {
		return apierror.Invalid("A binary frame", "begin with the length of its JSON, in 4 bytes")
	}
	fields := len(text) / 32 // an estimate is enough for small frames
	if len(text) > wire.FreeBodyBytes {
		fields = wire.CountFields(text)
	}
	switch {
	case fields > wire.MaxBodyFields:
		return apierror.Invalid("A frame", "have at most %d fields, those of inner objects included", wire.MaxBodyFields)
	case !f.held.Grow(max(f.held.N, int64(b.Len())) + int64(1+fields)*wire.FieldBytes): // unlike requests, many frames of a connection can wait
		return wire.BodyError(wire.ErrBodiesFull, wire.MaxBodyBytes, h.Bodies)
	case h.Node.Draining(), st.hasDrifted():
		return errMove
	}
	if !f.decodeQuickly(text) {
		f.time, f.lowestOpen, f.operations = 0, 0, nil
		if err := f.decode(bytes.NewBuffer(text)); err != nil {
			return err
		}
	}
	f.attachBodies(bodies)
	operations = len(f.operations)
	st.carryOut(f)
	return nil
}

var frameDecoders = sync.Pool{New: func() any { return &jsontext.Decoder{} }}

// decode parses a frame. An invalid operation with a valid number is no error of the frame.
func (f *frame) decode(b *bytes.Buffer) error {
	d := frameDecoders.Get().(*jsontext.Decoder)
	defer frameDecoders.Put(d)
	defer d.Reset(bytes.NewReader(nil))                                                                      // b is used again
	d.Reset(bytes.NewBuffer(b.Bytes()), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)) // operations check their own
	if d.PeekKind() != '{' {
		return &errcode.Error{Code: apierror.CodeInvalidJSON, Detail: "A frame must be one JSON object."}
	}
	err := decode.ReadObject(d, func() error { return f.readMember(d) })
	if _, rest := d.ReadToken(); err == nil && rest != io.EOF {
		return &errcode.Error{Code: apierror.CodeInvalidJSON, Detail: "A frame must be one JSON object, with nothing after it."}
	}
	if syntactic, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return &errcode.Error{Code: apierror.CodeInvalidJSON, Detail: fmt.Sprintf("The frame is not valid JSON at byte %d.", syntactic.ByteOffset)}
	}
	if _, ok := errors.AsType[*errcode.Error](err); err != nil && !ok {
		return &errcode.Error{Code: apierror.CodeInvalidJSON, Detail: "The frame is not complete.", Cause: err}
	}
	return err
}

func (f *frame) readMember(d *jsontext.Decoder) error {
	token, err := d.ReadToken()
	if err != nil {
		return err
	}
	name := token.String()
	if name != "Time" && name != "LowestOpen" {
		return f.readOperations(d, name)
	}
	var value decode.Integer
	if err := value.UnmarshalJSONFrom(d); err != nil {
		return err
	}
	n, err := value.Between(name, 0, maxOperationNumber, 0)
	if name == "Time" {
		f.time = n
	} else {
		f.lowestOpen = uint64(n)
	}
	return err
}

// readOperations reads a list of operations.
func (f *frame) readOperations(d *jsontext.Decoder, name string) error {
	if token, err := d.ReadToken(); err != nil {
		return err
	} else if token.Kind() != '[' {
		return &errcode.Error{Code: errcode.Invalid, Detail: decode.Clip(name) + " is neither Time, LowestOpen nor an array of operations."}
	}
	for d.PeekKind() != ']' {
		text, err := d.ReadValue()
		if err != nil {
			return err
		}
		if len(f.operations) == MaxFrameOperations {
			return apierror.Invalid("A frame", "have at most %d operations", MaxFrameOperations)
		}
		o := decodeOperation(name, text)
		if o.number < 1 || o.number > maxOperationNumber {
			return apierror.Invalid("Each element of "+decode.Clip(name), "be an object with a Number from 1 to %d", int64(maxOperationNumber))
		}
		if c, ok := o.fields.(*setCredit); ok {
			o.err = c.validate()
		}
		if o.err != nil && (name == "SetCredit" || name == "Unsubscribe") { // a result would look like the end of the subscription
			return o.err
		}
		f.operations = append(f.operations, o)
	}
	_, err := d.ReadToken()
	return err
}

// decodeOperation parses an operation. Its number is 0 if it has none.
func decodeOperation(name string, text []byte) operation {
	var err error
	if kind := operationKinds[name]; kind == nil {
		err = &errcode.Error{Code: errcode.Invalid, Detail: decode.Clip(name) + " is not an operation of the stream. It has SendMessage, DeleteMessage, " +
			"ReturnMessage, ChangeMessageVisibility, RenewLease, SignalMessage, StopMessage, PeekMessage, Subscribe, SetCredit, Unsubscribe and Heartbeat."}
	} else {
		fields := kind()
		if err = decode.Strict(text, fields); err == nil {
			return operation{number: fields.operationNumber(), fields: fields}
		}
	}
	var n numbered
	if json.Unmarshal(text, &n, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)) != nil {
		n.Number = 0
	}
	return operation{number: n.Number, err: err}
}

// carryOut starts the operations of a frame, unless the stream is ending.
func (st *stream) carryOut(f *frame) {
	if !st.take(len(f.operations)) {
		return
	}
	st.hub.Metrics.Operations.Add(float64(len(f.operations)))
	w := writes{st: st, frame: f, deadline: time.Now().Add(wire.RequestTime)}
	st.idle = true
	for _, o := range f.operations {
		switch fields := o.fields.(type) {
		case streamWrite:
			st.idle = false
			w.add(fields)
		case *streamPeek:
			st.peek(fields)
		case *subscribe:
			st.subscribe(fields)
		case *setCredit:
			st.idle = false
			st.setCredit(fields)
		case *unsubscribe:
			st.unsubscribe(fields)
		case *heartbeat:
			w.heartbeat(fields)
		default:
			st.fail(o.number, o.err)
		}
	}
	w.flush()
	f.operations = nil
}
