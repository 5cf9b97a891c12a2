package job

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/internal/input"
)

const signalLong = `Send a signal to a job, and print the ID of the job when a majority of the nodes has written the signal to disk.

Name the job by its ID or with --key. If it waits for a signal with this name, it continues. Otherwise the signal stays in the job
for its next wait with that name. The exit code is 3 if the job is finished or does not exist.

The value is JSON, such as true, 17 or '{"by": "ada"}', and - reads it from standard input. Other text, such as yes, is sent as a
JSON string. Text that begins like an object, an array or a string must be valid JSON.`

// signalOptions are the flags and arguments of the signal command.
type signalOptions struct {
	recipientFlags
	out cli.Output

	job         client.Ref
	name, value string
	isQuoted    bool // the value was not JSON
}

func NewSignalCommand() *cobra.Command {
	var o signalOptions
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "signal QUEUE [ID] NAME [VALUE]",
		Short: "Send a signal to a job, such as an approval",
		Long:  signalLong,
		Example: `  fastqueue signal orders --key order-17 approval yes
  fastqueue signal orders 2f approval '{"by": "ada"}'`,
		Args:    cobra.RangeArgs(2, 4),
		PreRunE: func(c *cobra.Command, args []string) error { return cli.Usage(o.parse(c, args[1:])) },
	}, &o.out, func(c *cobra.Command, api *client.Client, args []string) error {
		id, err := api.Signal(printingWarnings(c), args[0], o.job, o.name, o.value, client.IdempotencyKey(o.idempotencyKey))
		if err != nil {
			return fmt.Errorf("signal %s to a job in %s: %w", o.name, args[0], err)
		}
		if o.isQuoted {
			c.PrintErrf("The value is not JSON, so the job gets the string %s.\n", cell(o.value, maxDetails))
		}
		if other := o.otherSignal(c.Context(), api, args[0], id); other != "" {
			c.PrintErrf("The job has got the signal %q, and now waits for the signal %s.\n", o.name, other)
		}
		return o.out.Print(c.OutOrStdout(), map[string]string{"MessageId": id}, func(t *tabwriter.Writer) { fmt.Fprintln(t, id) })
	})
	o.add(c.Flags())
	return c
}

// otherSignal returns the quoted names of other signals for which the job waits now, or "".
// It is only a hint, so it ignores errors, such as a missing right.
func (o *signalOptions) otherSignal(ctx context.Context, api *client.Client, queue, id string) string {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	m, err := api.PeekOne(ctx, queue, client.ByID(id))
	if err != nil || m.Waiting == nil || m.Waiting.Kind != client.KindSignal || slices.Contains(m.Waiting.Names(), o.name) {
		return ""
	}
	names := m.Waiting.Names()
	for i, name := range names {
		names[i] = strconv.Quote(name)
	}
	return strings.Join(names, " or ")
}

// parse reads the arguments after the queue.
func (o *signalOptions) parse(c *cobra.Command, args []string) (err error) {
	if err := o.check(c.Flags()); err != nil {
		return err
	}
	switch o.job, args, err = o.take(c.Flags(), args); {
	case err != nil:
		return err
	case len(args) > 2:
		return errors.New("with --key, give only the name and the value of the signal: leave out the ID, or put the value in quotes")
	case len(args) == 0:
		return errors.New("the name of the signal is missing: give it after the ID")
	}
	if o.name = args[0]; o.name == "" || len(o.name) > limits.MaxStepNameBytes || !utf8.ValidString(o.name) {
		return fmt.Errorf("%q is not the name of a signal: use 1 to %d bytes of UTF-8", o.name, limits.MaxStepNameBytes)
	}
	if len(args) == 1 {
		return nil
	}
	text := args[1]
	if text == "-" {
		all, err := io.ReadAll(io.LimitReader(c.InOrStdin(), limits.MaxStepBytes+1))
		if err != nil {
			return fmt.Errorf("value: %w", err)
		}
		text = string(all)
	}
	o.value, o.isQuoted, err = signalValue(text)
	return err
}

// signalValue returns the JSON for a text, because the libraries parse the value of a signal.
func signalValue(text string) (value string, isQuoted bool, err error) {
	switch value = strings.TrimSpace(strings.TrimPrefix(text, input.ByteOrderMark)); {
	case len(text) > limits.MaxStepBytes:
		return "", false, fmt.Errorf("the value is longer than %d bytes: store it elsewhere and send its address", limits.MaxStepBytes)
	case !utf8.ValidString(text):
		return "", false, errors.New("the value is not UTF-8 text: encode it, for example with base64")
	case value == "":
		return "", false, errors.New("the value is empty: give one, or leave it out")
	case jsontext.Value(value).IsValid(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)):
		return value, false, nil
	case strings.ContainsAny(value[:1], `{["'`): // a shell has probably removed or kept quotes
		return "", false, fmt.Errorf(`the value %s is not valid JSON: check the quotes, as in '{"by": "ada"}'`, cell(value, maxDetails))
	}
	quoted, err := json.Marshal(value, jsontext.EscapeForJS(true))
	return string(quoted), true, err
}
