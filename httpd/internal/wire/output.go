package wire

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
)

// Output is text that a handler has written.
type Output struct {
	Offset decode.Integer  `json:"Offset"` // the bytes that this delivery has written before Text
	Text   decode.FreeText `json:"Text"`
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom. It rejects unknown fields, although DeleteMessage ignores them elsewhere.
func (o *Output) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	type fields Output
	return json.UnmarshalDecode(d, (*fields)(o), decode.Strictly)
}

// Encode validates the output, which can be nil, of a write with a receipt handle. name is its name in error messages.
func (o *Output) Encode(name, handle string) (*fsmpb.Output, error) {
	switch {
	case o == nil:
		return nil, nil
	case handle == "":
		return nil, apierror.Invalid(name, "be given only with ReceiptHandle, because only the worker of a job has its output")
	case !o.Offset.Given:
		return nil, apierror.Invalid(name+".Offset", "be given: the number of bytes that this delivery has written before Text")
	case len(o.Text) > limits.MaxOutputWriteBytes:
		return nil, apierror.Invalid(name+".Text", "be at most %d bytes; this one has %d. Send it in several parts", limits.MaxOutputWriteBytes, len(o.Text))
	}
	offset, err := o.Offset.Between(name+".Offset", 0, limits.MaxOutputPosition, 0)
	return &fsmpb.Output{Offset: uint64(offset), Text: []byte(o.Text)}, err
}

// CheckOutputBytes limits the output of all entries of a batch.
func CheckOutputBytes(bytes int) error {
	if bytes > limits.MaxMessageBytes {
		return apierror.Invalid("Entries", "have at most %d bytes of Output.Text together; these have %d", limits.MaxMessageBytes, bytes)
	}
	return nil
}

// OutputResponse is the response to PeekMessage with OutputAfter.
type OutputResponse struct {
	Messages []JobOutput `json:"Messages"`
}

// JobOutput is a part of the output of a job.
type JobOutput struct {
	ID     string        `json:"MessageId"`
	State  string        `json:"State"`
	Queue  string        `json:"Queue,omitempty"` // where the job is now, if it has moved
	Chunks []OutputChunk `json:"Output"`
	Ended  bool          `json:"OutputEnded,omitzero"` // the job has ended, and nothing follows these chunks
}

// OutputChunk is text of one attempt without a gap.
type OutputChunk struct {
	Attempt uint32 `json:"Attempt"`
	Missing uint64 `json:"Missing"` // the bytes that were lost before Text
	Text    string `json:"Text"`
	End     uint64 `json:"End"` // the OutputAfter for what follows
}

// chunkOverhead is the maximum size of an OutputChunk in JSON, without its text.
const chunkOverhead = 96

// PeekedOutput reserves the memory for a response with the output after a position, and returns it.
func PeekedOutput(ctx context.Context, budget *quota.ResponseBudget, user, after uint64, found *fsmpb.PeekResult, held *quota.HeldMemory) (OutputResponse, error) {
	if err := apierror.CheckResults(len(found.GetMessages()), 1); err != nil {
		return OutputResponse{}, err
	}
	text := int64(quota.MaxResultBytes)
	for _, c := range found.Output {
		text += quota.EscapedBytes(c.Text) + chunkOverhead
	}
	text += text / 4 // for the encoder, as in quota.JSONSize
	if err := budget.Reserve(ctx, user, held, text+2*int64(proto.Size(found))); err != nil {
		return OutputResponse{}, err
	}
	held.Text = text
	job := found.Messages[0]
	out := JobOutput{ID: jobid.Format(job.Number), State: StateName(job.State), Queue: job.Queue, Ended: found.OutputEnded}
	for _, c := range found.Output {
		missing := c.End - uint64(len(c.Text)) - after
		out.Chunks, after = append(out.Chunks, OutputChunk{c.Attempt, missing, string(c.Text), c.End}), c.End
	}
	return OutputResponse{[]JobOutput{out}}, nil
}
