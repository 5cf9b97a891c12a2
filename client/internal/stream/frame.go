package stream

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/internal/quickjson"
	"github.com/fastqueue/fastqueue/internal/rawframe"
)

// Result is the answer of a node to one operation.
type Result struct {
	Number    uint64         `json:"Number"`
	MessageID string         `json:"MessageId"`
	Duplicate bool           `json:"Duplicate"`
	State     string         `json:"State"`
	Lost      []int          `json:"Lost"`
	Interrupt []int          `json:"Interrupt"`
	Messages  jsontext.Value `json:"Messages"`
	Warnings  jsontext.Value `json:"Warnings"`
	Error     *Error         `json:"Error"`
}

// Jobs is a frame with the jobs of a subscription. It is valid until the next frame is read.
type Jobs struct {
	Text   []byte
	Bodies rawframe.Bodies // Large bodies cross the stream without escaping.
}

// ErrBodyRange is the error of a broken binary frame.
var ErrBodyRange = errors.New("a binary frame of the node lacks a part that it names")

// nodeFrame is a frame of a node. It has either results or jobs.
type nodeFrame struct {
	Time         int64    `json:"Time"`
	RawBodies    bool     `json:"RawBodies"` // only in the first frame
	Results      []Result `json:"Results"`
	Subscription uint64   `json:"Subscription"`
	jobs         Jobs
}

// decode parses a text or binary frame, except for its jobs.
func (f *nodeFrame) decode(kind websocket.MessageType, frame []byte) (err error) {
	text, bodies, ok := rawframe.Split(kind, frame)
	if !ok {
		return ErrBodyRange
	}
	if !f.decodeQuickly(text) {
		*f = nodeFrame{}
		err = json.Unmarshal(text, f)
	}
	f.jobs = Jobs{text, bodies}
	return err
}

// decodeQuickly parses a frame as nodes write it. It returns false for others, for example with new fields.
func (f *nodeFrame) decodeQuickly(text []byte) bool {
	r := quickjson.NewReader(text)
	r.Expect(`{"Time":`)
	f.Time = int64(r.Uint())
	if r.Skip(`,"Subscription":`) {
		f.Subscription = r.Uint()
		return r.Skip(",")
	}
	if r.Skip(`,"Results":`) {
		for range r.Elements("[]") {
			f.Results = append(f.Results, Result{})
			if mark, result := r.Mark(), &f.Results[len(f.Results)-1]; !result.read(&r) {
				*result = Result{}
				if json.Unmarshal(r.Object(mark), result) != nil {
					return false
				}
			}
		}
	}
	r.Expect("}")
	return r.Done()
}

// read reads the result of a send or delete that has succeeded.
func (n *Result) read(r *quickjson.Reader) bool {
	r.Expect(`{"Number":`)
	if n.Number = r.Uint(); r.Skip(`,"MessageId":`) {
		n.MessageID = r.Text("")
	}
	return r.Skip("}")
}

// AppendWithBody appends fields with a body of UTF-8 in place of their empty MessageBody. The body goes to raw, or is
// escaped if raw is nil. An empty one changes nothing.
func AppendWithBody(b, fields []byte, body string, raw *rawframe.Writer[string]) []byte {
	if body == "" {
		return append(b, fields...)
	}
	before, after, _ := bytes.Cut(fields, []byte(`"MessageBody":""`))
	if b = append(b, before...); raw != nil {
		b = raw.AppendRange(b, body)
	} else {
		b, _ = quickjson.AppendQuote(append(b, `"MessageBody":`...), body) // it is UTF-8
	}
	return append(b, after...)
}
