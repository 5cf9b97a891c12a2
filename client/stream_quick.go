package client

import (
	"github.com/go-json-experiment/json"

	"github.com/fastqueue/fastqueue/internal/quickjson"
	"github.com/fastqueue/fastqueue/internal/rawframe"
)

// decodeQuickly parses a frame as nodes write it. It returns false for others, for example with new fields.
func (f *nodeFrame) decodeQuickly(text []byte) bool {
	r := quickjson.NewReader(text)
	r.Expect(`{"Time":`)
	f.Time = int64(r.Uint())
	switch {
	case r.Skip(`,"Results":`):
		for range r.Elements("[]") {
			f.Results = append(f.Results, nodeResult{})
			if mark, result := r.Mark(), &f.Results[len(f.Results)-1]; !result.read(&r) && !unmarshalAnew(r.Object(mark), result) {
				return false
			}
		}
	case r.Skip(`,"Subscription":`):
		if f.Subscription = r.Uint(); r.Skip(`,"MaxAttempts":`) {
			f.MaxAttempts = new(int(r.Uint()))
		}
		r.Skip(`,"Workflow":false`)
		r.Skip(`,"Workflow":true`)
		r.Skip(`,"Rollbacks":true`)
		if r.Skip(`,"Level":`) {
			f.Level = int(r.Uint())
		}
		r.Expect(`,"Messages":`)
		var last []string
		for range r.Elements("[]") {
			f.Messages = append(f.Messages, pushedJob{})
			if mark, job := r.Mark(), &f.Messages[len(f.Messages)-1]; !job.read(&r, &last) && !unmarshalAnew(r.Object(mark), job) {
				return false
			}
		}
	}
	r.Expect("}")
	return r.Done()
}

func unmarshalAnew[T any](text []byte, into *T) bool {
	*into = *new(T)
	return json.Unmarshal(text, into) == nil
}

// read reads the result of a send or delete that has succeeded.
func (n *nodeResult) read(r *quickjson.Reader) bool {
	r.Expect(`{"Number":`)
	if n.Number = r.Uint(); r.Skip(`,"MessageId":`) {
		n.MessageID = r.Text("")
	}
	return r.Skip("}")
}

// read parses a job whose attributes are plain strings. It reuses equal attribute strings of the previous job from last, to save allocations.
func (j *pushedJob) read(r *quickjson.Reader, last *[]string) bool {
	r.Expect(`{"MessageId":`)
	j.MessageID = r.Text("")
	r.Expect(`,"ReceiptHandle":`)
	j.ReceiptHandle = r.Text("")
	if r.Skip(`,"Body":`) {
		j.Body = r.Text("")
	} else {
		j.Range = rawframe.ReadRange(r)
	}
	count := 0
	text := func() string {
		if count++; count > len(*last) {
			*last = append(*last, "")
		}
		(*last)[count-1] = r.Text((*last)[count-1])
		return (*last)[count-1]
	}
	j.Attributes, j.SystemAttributes = map[string]Attribute{}, map[string]string{}
	r.Expect(`,"Attributes":`)
	for range r.Elements("{}") {
		name := text()
		r.Expect(":")
		j.Attributes[name] = StringAttribute(text())
	}
	r.Expect(`,"SystemAttributes":`)
	for range r.Elements("{}") {
		name := text()
		r.Expect(":")
		j.SystemAttributes[name] = text()
	}
	if r.Skip(`,"Topic":`) {
		j.Topic = text()
	}
	j.Confirm, j.Alone = r.Skip(`,"Confirm":true`), r.Skip(`,"Alone":true`)
	return r.Skip("}")
}
