package client

import (
	"encoding/json/v2"

	"github.com/fastqueue/fastqueue/client/internal/stream"
	"github.com/fastqueue/fastqueue/internal/quickjson"
	"github.com/fastqueue/fastqueue/internal/rawframe"
)

// pushedJob is a message that a node pushes.
type pushedJob struct {
	Delivery
	Confirm bool `json:"Confirm"` // a last attempt, which begins after its lease is renewed
	Alone   bool `json:"Alone"`   // no other job may run in the process

	Range rawframe.Range `json:"BodyRange"` // It says where the body is in a binary frame.

	Tries     []stepTry `json:"Tries"`
	Uncounted bool      `json:"Uncounted"` // an attempt has failed in a worker that counts no tries
	level     int       // the level of the cluster, or 0 while that is too old for steps
	skippedMs int64     // how far the clock of a test node is ahead

	Restarts int64 `json:"Restarts"` // missing with Config.WithoutRollbacks
}

// jobFrame is a frame with the jobs of a subscription.
type jobFrame struct {
	MaxAttempts *int        `json:"MaxAttempts"`
	SkippedMs   int64       `json:"Skipped"`
	Level       int         `json:"Level"`
	Messages    []pushedJob `json:"Messages"`
}

// decode parses the next frame. It reuses the memory of Messages.
func (f *jobFrame) decode(frame stream.Jobs) error {
	*f = jobFrame{Messages: f.Messages[:0]}
	if !f.decodeQuickly(frame.Text) {
		*f = jobFrame{}
		if err := json.Unmarshal(frame.Text, f); err != nil {
			return err
		}
	}
	for i := range f.Messages {
		job := &f.Messages[i]
		job.MaxAttempts, job.level, job.skippedMs = f.MaxAttempts, f.Level, f.SkippedMs
		if job.Range != (rawframe.Range{}) {
			body, ok := frame.Bodies.Take(job.Range)
			if !ok {
				return stream.ErrBodyRange
			}
			job.Body = string(body)
		}
	}
	return nil
}

// decodeQuickly parses a frame as nodes write it. It returns false for others, for example with new fields.
func (f *jobFrame) decodeQuickly(text []byte) bool {
	r := quickjson.NewReader(text)
	r.Expect(`{"Time":`)
	r.Uint()
	r.Expect(`,"Subscription":`)
	if r.Uint(); r.Skip(`,"MaxAttempts":`) {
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
		if mark, job := r.Mark(), &f.Messages[len(f.Messages)-1]; !job.read(&r, &last) {
			*job = pushedJob{}
			if json.Unmarshal(r.Object(mark), job) != nil {
				return false
			}
		}
	}
	r.Expect("}")
	return r.Done()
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
