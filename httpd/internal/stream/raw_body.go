package stream

import (
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/internal/rawframe"
)

// attachBodies gives each send with a BodyRange its body. A send with an invalid one gets an error.
func (f *frame) attachBodies(bodies rawframe.Bodies) {
	for i := range f.operations {
		o := &f.operations[i]
		send, ok := o.fields.(*streamSend)
		if !ok || send.Range == (rawframe.Range{}) {
			continue
		}
		switch body, isInFrame := bodies.Take(send.Range); {
		case send.Body != "":
			o.fields, o.err = nil, apierror.Invalid("BodyRange", "not be given with MessageBody. Send one of them")
		case !isInFrame:
			o.fields, o.err = nil, apierror.Invalid("BodyRange", "name at least 1 byte after the JSON of a binary frame, behind all earlier ranges")
		case !utf8.Valid(body):
			o.fields, o.err = nil, apierror.Invalid("BodyRange", "name valid UTF-8")
		default:
			send.Body = string(body)
		}
	}
}

// contentBytes returns how many bytes an encoded Content can take in a frame of this stream.
func (st *stream) contentBytes(content []byte) int64 {
	if body, rest := splitBody(content); st.rawBodies && len(body) >= rawframe.MinBodyBytes {
		const rangeBytes = int64(len(`,"BodyRange":[33554432,33554432]`))
		return int64(len(body)) + rangeBytes + quota.EscapedBytes(rest)
	}
	return quota.EscapedBytes(content)
}
