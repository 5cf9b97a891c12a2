package job

import (
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// readBody checks --body and --body-file, and leaves the body in o.body.
func (o *returnOptions) readBody(c *cobra.Command, messages []string) (err error) {
	hasText, hasFile := c.Flags().Changed("body"), c.Flags().Changed("body-file")
	isOneJob := o.key != "" || len(messages) == 1 && isMessageID(messages[0])
	switch {
	case !hasText && !hasFile:
		return nil
	case hasText && hasFile:
		return errors.New("--body and --body-file both give the body: use one of them")
	case !isOneJob || o.dead:
		return errors.New("a new body is for the retry of one job: give one ID or --key, and leave out filters and --dead")
	case hasText:
		o.body, err = ReadBody(strings.NewReader(o.body))
		return err
	}
	file, err := OpenBody(c, o.bodyFile)
	if err != nil {
		return err
	}
	defer file.Close()
	if o.body, err = ReadBody(file); err == nil {
		WarnOfEncoding(c, o.body)
	}
	return err
}

// checkEdit looks at a job before its body is replaced for good. If it cannot, the edit reports why.
func (o *returnOptions) checkEdit(c *cobra.Command, api *client.Client, queue string, ref client.Ref) error {
	job, err := api.PeekOne(c.Context(), queue, ref.OrEnded())
	switch {
	case err != nil:
	case job.Finished != nil:
		return fmt.Errorf(`the job is %s, so it cannot be edited: use "fastqueue rerun", or send a new job`, job.State)
	case jsontext.Value(job.Body).IsValid() && !jsontext.Value(o.body).IsValid():
		return cli.Usage(errors.New("the old body is JSON, but the new one is not: check its quotes and commas"))
	case job.StepCount > 0:
		c.PrintErrln("The job keeps its saved steps, even if they have used the old body.")
	}
	return nil
}
