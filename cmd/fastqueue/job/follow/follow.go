// Package follow prints the live output of a job for "fastqueue wait --follow".
package follow

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

var (
	// controlSequence matches what sets a color, moves the cursor or erases a line. tput also selects a character set.
	controlSequence = regexp.MustCompile(`\x1b(\[[0-9;:?]{0,64}[A-Za-z]|\(B)`)
	// openSequence matches the beginning of such a sequence or of "\r\n" at the end of a chunk.
	openSequence = regexp.MustCompile(`(\x1b(\[[0-9;:?]{0,64}|\()?|\r)$`)
	// A progress meter begins its line again with a carriage return.
	lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")
)

// Job prints the output of a job, and returns the job when it has ended.
func Job(ctx context.Context, api *client.Client, queue string, ref client.Ref, to io.Writer) (client.Peeked, error) {
	job, err := api.PeekOne(ctx, queue, ref) // a key can belong to another job by the end of this one
	if err != nil {
		return job, err
	}
	printer := outputPrinter{to: to, attempt: 1}
	defer printer.endLine()
	for chunk, err := range api.Output(ctx, queue, client.ByID(job.MessageID), 0) {
		if err != nil {
			return job, err
		}
		printer.print(chunk)
	}
	return api.Wait(ctx, queue, client.ByID(job.MessageID), client.WaitOptions{})
}

// outputPrinter prints the output of a job, with a line of its own for each gap and each new attempt.
// A cli.Terminal would show the colors of a build log as escapes, so the printer removes them first.
type outputPrinter struct {
	to       io.Writer
	attempt  int
	held     string // what openSequence has matched
	isInLine bool
}

func (p *outputPrinter) print(chunk client.OutputChunk) {
	if chunk.Missing > 0 {
		p.endLine()
		p.write(fmt.Sprintf("fastqueue: %s of output is missing here\n", cli.ShownBytes(chunk.Missing)))
	}
	if chunk.Attempt > p.attempt {
		p.attempt = chunk.Attempt
		p.endLine()
		p.write(fmt.Sprintf("fastqueue: output of attempt %d\n", chunk.Attempt))
	}
	text := chunk.Text
	if _, ok := p.to.(cli.Terminal); ok {
		text = p.held + text
		p.held = openSequence.FindString(text)
		text = lineEnds.Replace(controlSequence.ReplaceAllString(strings.TrimSuffix(text, p.held), ""))
	}
	p.write(text)
}

func (p *outputPrinter) endLine() {
	if p.held = ""; p.isInLine {
		p.write("\n")
	}
}

func (p *outputPrinter) write(text string) {
	if text != "" {
		p.isInLine = !strings.HasSuffix(text, "\n")
		_, _ = io.WriteString(p.to, text) // there is no other place for an error of standard error
	}
}
