package stream

import (
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/internal/quickjson"
	"github.com/fastqueue/fastqueue/internal/rawframe"
)

// decodeQuickly parses a frame as the libraries write it: without white space and without mistakes. It returns false for others, which
// decode then parses or explains.
func (f *frame) decodeQuickly(text []byte) bool {
	r, queue := quickjson.NewReader(text), ""
	for range r.Elements("{}") {
		switch name := r.Name(); string(name) {
		case "Time":
			f.time = int64(r.Uint())
		case "LowestOpen":
			f.lowestOpen = r.Uint()
		default:
			kind := string(name)
			for range r.Elements("[]") {
				mark := r.Mark()
				o := operation{fields: readFrequent(&r, kind, &queue)}
				if o.fields == nil {
					o = decodeOperation(kind, r.Object(mark))
				} else {
					o.number = o.fields.operationNumber()
				}
				if c, ok := o.fields.(*setCredit); ok {
					o.err = c.validate()
				}
				if o.err != nil || o.number < 1 || o.number > maxOperationNumber || len(f.operations) == MaxFrameOperations {
					return false
				}
				f.operations = append(f.operations, o)
			}
		}
		if f.time > maxOperationNumber || f.lowestOpen > maxOperationNumber {
			return false
		}
	}
	return r.Done()
}

// readFrequent reads a send, a delete or a credit with the usual fields. It returns nil for all else. queue is the name in the last write.
func readFrequent(r *quickjson.Reader, kind string, queue *string) (in operationFields) {
	r.Expect(`{"Number":`)
	common := writeFields{numbered: numbered{r.Uint()}}
	if r.Skip(`,"QueueName":`) {
		*queue = r.Text(*queue)
		common.QueueName = *queue
	} else if kind == "SetCredit" {
		in = &setCredit{common.numbered, credit{Credit: readInteger(r, `,"Credit":`), Ahead: readInteger(r, `,"Ahead":`)}}
	}
	switch kind {
	case "SendMessage":
		send := &streamSend{writeFields: common}
		send.Keep = readInteger(r, `,"KeepSeconds":`)
		if r.Skip(`,"MessageBody":`) {
			send.Body = string(r.Bytes())
		} else {
			send.Range = bodyRange(rawframe.ReadRange(r))
		}
		send.Priority = readInteger(r, `,"Priority":`)
		send.Group, send.Key = readText(r, `,"MessageGroupId":`), readText(r, `,"MessageDeduplicationId":`)
		in = send
	case "DeleteMessage":
		r.Expect(`,"ReceiptHandle":`)
		done := &streamDelete{writeFields: common, Handle: string(r.Bytes())}
		if r.Skip(`,"Result":`) {
			done.Result = string(r.Bytes())
		}
		in = done
	}
	if !r.Skip("}") {
		return nil
	}
	return in
}

// readInteger reads a field if it comes next.
func readInteger(r *quickjson.Reader, field string) decode.Integer {
	if !r.Skip(field) {
		return decode.Integer{}
	}
	return decode.Integer{Given: true, Valid: true, Value: int64(r.Uint())}
}

// readText reads a field if it comes next.
func readText(r *quickjson.Reader, field string) *string {
	if !r.Skip(field) {
		return nil
	}
	return new(string(r.Bytes()))
}
