package httpd

import "github.com/fastqueue/fastqueue/internal/quickjson"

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
				if o.err != nil || o.number < 1 || o.number > maxOperationNumber || len(f.operations) == maxFrameOperations {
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

// readFrequent reads a send or delete without options. It returns nil for all else. queue is the name in the last write.
func readFrequent(r *quickjson.Reader, kind string, queue *string) operationFields {
	r.Expect(`{"Number":`)
	common := writeFields{numbered: numbered{r.Uint()}}
	if r.Skip(`,"QueueName":`) {
		*queue = r.Text(*queue)
		common.QueueName = *queue
	}
	switch {
	case kind == "SendMessage" && r.Skip(`,"MessageBody":`):
		if body := r.Bytes(); r.Skip("}") {
			in := &streamSend{writeFields: common}
			in.Body = string(body)
			return in
		}
	case kind == "DeleteMessage" && r.Skip(`,"ReceiptHandle":`):
		if handle := r.Bytes(); r.Skip("}") {
			return &streamDelete{writeFields: common, Handle: string(handle)}
		}
	}
	return nil
}
