package client

import (
	"context"
	"iter"
)

// OutputChunk is a part of what a job has written to Delivery.Output.
type OutputChunk struct {
	Attempt int    `json:"Attempt"` // begins at 1, and rises after each run that failed or was cut off
	Missing int64  `json:"Missing"` // the number of bytes that were lost before Text
	Text    string `json:"Text"`    // can be empty if Missing is not 0
	End     int64  `json:"End"`     // Give it to Client.Output to continue after this chunk.
}

// Output follows the output of a job from a position, where 0 is the start. It ends without an
// error when the job has ended in any way, and does not follow a replacement. It asks the cluster
// only when the loop wants more. The rules of Wait apply, also for outages and the end of ctx.
func (c *Client) Output(ctx context.Context, queue string, m Ref, after int64) iter.Seq2[OutputChunk, error] {
	return func(yield func(OutputChunk, error) bool) {
		in, err := m.peekRequest()
		if err != nil {
			yield(OutputChunk{}, err)
			return
		}
		position := after
		_, err = await(ctx, nil, func(wait int64) (_ struct{}, isOver bool, err error) {
			in.Wait, in.OutputAfter = wait, &position
			job, err := c.peekWaiting(ctx, queue, in)
			if err != nil {
				return struct{}{}, false, err
			}
			in = peekRequest{MessageID: job.MessageID} // a replacement takes the key
			for _, chunk := range job.Output {
				position = chunk.End
				if !yield(chunk, nil) {
					return struct{}{}, true, nil
				}
			}
			return struct{}{}, job.OutputEnded, nil
		})
		if err != nil {
			yield(OutputChunk{}, err)
		}
	}
}
