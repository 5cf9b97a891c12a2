package client

import (
	"bytes"
	"errors"
	"unicode/utf8"

	"github.com/coder/websocket"
	"github.com/go-json-experiment/json"

	"github.com/fastqueue/fastqueue/internal/quickjson"
	"github.com/fastqueue/fastqueue/internal/rawframe"
)

// Large bodies cross the stream without escaping (see package rawframe).

var errBodyRange = errors.New("a binary frame of the node lacks a part that it names")

// decode parses a text or binary frame.
func (f *nodeFrame) decode(kind websocket.MessageType, frame []byte) error {
	text, bodies, ok := rawframe.Split(kind, frame)
	if !ok {
		return errBodyRange
	}
	if !f.decodeQuickly(text) {
		*f = nodeFrame{}
		if err := json.Unmarshal(text, f); err != nil {
			return err
		}
	}
	for i := range f.Messages {
		if job := &f.Messages[i]; job.Range != (rawframe.Range{}) {
			body, ok := bodies.Take(job.Range)
			if !ok {
				return errBodyRange
			}
			job.Body = string(body)
		}
	}
	return nil
}

// cutBody takes a large body out of a message, so that it stays unescaped until the connection is known.
// It returns "" for others. The entry of the message then has emptyBody in its place.
func cutBody(m *Message) (body string) {
	if len(m.Body) >= rawframe.MinBodyBytes && utf8.ValidString(m.Body) {
		body, m.Body = m.Body, ""
	}
	return body
}

const emptyBody = `"MessageBody":""`

// appendWithBody appends an entry with a result of cutBody. That goes to raw, or is escaped if raw is nil.
func (e entry) appendWithBody(b []byte, body string, raw *rawframe.Writer[string]) []byte {
	if body == "" {
		return append(b, e...)
	}
	before, after, _ := bytes.Cut(e, []byte(emptyBody))
	if b = append(b, before...); raw != nil {
		b = raw.AppendRange(b, body)
	} else {
		b, _ = quickjson.AppendQuote(append(b, `"MessageBody":`...), body) // cutBody has checked the UTF-8
	}
	return append(b, after...)
}
