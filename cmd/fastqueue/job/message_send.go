package job

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/queue"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/internal/input"
)

// sendOptions are the flags of the send command.
type sendOptions struct {
	MessageFlags
	to             cli.Connection
	out            cli.Output
	bodyFile       string
	lines          bool
	at             string
	idempotencyKey string
	create         queue.CreateFlag
	set            string
	wait           time.Duration

	sent       int // lines, with the duplicates
	duplicates int // lines that were not stored, because earlier messages have their keys
}

const sendLong = `Send a message and print its ID when a majority of the nodes has written it to disk.

The body is the argument, the content of --body-file, or standard input. It is stored as it is. With --lines, each line that is not
blank is a message, and the messages keep the order of the lines. Lines are UTF-8, or UTF-16 with a byte-order mark. If the command
fails partway, it has already printed the IDs of the messages that it sent, and the exit code is 7.

With --idempotency-key, you can safely run the same command again within ten minutes. It does not send a message twice, and it
prints the same IDs. With --lines, it then sends the lines that did not fit into a full queue. Use a new key for each message, or
for each input with --lines. Both runs need the same API key or user.

With --key, the message is a job with a name. While the name is taken, the command sends nothing and prints the ID of the first
message. The queue decides how long this is: see "fastqueue queue create --help". You can cancel the job with "fastqueue delete
QUEUE --key KEY".

With --if-exists, the key is taken until its job has ended. ignore then sends nothing. replace cancels the older job, and the new one
has its own delay, which is a debounce. update does the same, but the new job is ready when the older one would have been. If the
older job runs, both wait for its end.

--if-exists once also sends nothing while a job with the key is dead, or kept as done or stopped, and within the deduplication window.
--if-exists signal gives the body to the open or dead job with the key as its signal "message", or else starts a job.

With --keep, the job stays after its end, and "fastqueue wait" prints its result. --wait does both: the command prints the result
instead of the ID, and has the exit codes of "fastqueue wait". Unless --keep or the queue says how long, it keeps the job for an hour.

With --set, the jobs are members of a set: see "fastqueue set --help".`

// keepForWait is how long --wait keeps a job by default. After a timeout, it is the time to fetch the result.
const keepForWait = time.Hour

func NewSendCommand() *cobra.Command {
	var o sendOptions
	c := &cobra.Command{
		Use:   "send QUEUE [BODY]",
		Short: "Send messages",
		Long:  sendLong,
		Example: `  fastqueue send jobs hello --create
  fastqueue send jobs --attribute customer=17 --delay 1m --body-file order.json
  fastqueue send webhooks "order paid" --group shop-17 --priority 5
  fastqueue send reminders "order 4711 is not paid" --key order-4711 --delay 3d
  fastqueue send index "product 17" --key product-17 --if-exists update --delay 10s
  fastqueue send reports "daily totals" --at "2030-12-24 18:00 Europe/Berlin"
  fastqueue send jobs --idempotency-key order-4711 --body-file order.json
  fastqueue send resize '{"image": "a.png"}' --wait 30s
  cat jobs.txt | fastqueue send jobs --lines`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error { return o.send(c, args[0], args[1:]) },
	}
	o.to.AddFlags(c.Flags())
	o.out.AddFlags(c.Flags())
	c.Flags().StringVar(&o.bodyFile, "body-file", "", "file with the body of the message; - reads standard input")
	c.Flags().BoolVar(&o.lines, "lines", false, "send each line of --body-file or standard input as a message")
	o.MessageFlags.Add(c.Flags())
	c.Flags().StringVar(&o.at, "at", "", "time at which the messages are ready, such as 18:00, '2030-12-24 18:00' or 2030-12-24T18:00:00Z; local unless it names a zone")
	o.create.AddFlag(c.Flags())
	c.Flags().StringVar(&o.idempotencyKey, "idempotency-key", "", "key that makes it safe to run the command again; 1 to 128 bytes of printable UTF-8 (default: a random key)")
	c.Flags().StringVar(&o.set, "set", "", "set that counts the jobs")
	c.Flags().DurationVar(&o.wait, "wait", 0, "keep the job, wait this long for its end, and print its result instead of its ID")
	cli.IgnoreSetting(c.Flags(), "wait") // FASTQUEUE_WAIT is how long "fastqueue receive" waits
	return c
}

func (o *sendOptions) send(c *cobra.Command, queue string, body []string) error {
	template := client.Message{Set: o.set} // without its body
	if err := cmp.Or(o.Put(c.Flags(), &template), o.putTime(c.Flags(), &template, time.Now()), o.checkKeys(), o.checkWait(c.Flags()),
		checkName(c.Flags(), "set", o.set, limits.MaxQueueNameBytes)); err != nil {
		return cli.Usage(err)
	}
	source, err := o.source(c, body)
	if err != nil {
		return cli.Usage(err)
	}
	defer source.Close()
	api, err := o.to.Open()
	if err != nil {
		return err
	}
	defer api.Close()
	if o.lines {
		return o.withSetHint(c, o.sendLines(c, api, queue, source, template), queue)
	}
	if template.Body, err = ReadBody(source); err != nil {
		return err
	}
	WarnOfEncoding(c, template.Body)
	if o.wait > 0 && template.Keep <= 0 {
		template.Keep = keepForWait
		if q, err := api.Queue(c.Context(), queue); err == nil && q.KeepFinished > 0 { // the send reports errors that matter
			template.Keep = 0
		}
	}
	var sent client.Sent
	err = o.create.Try(c.Context(), api, queue, func() (err error) {
		sent, err = api.Send(c.Context(), queue, template, client.IdempotencyKey(o.idempotencyKey))
		return err
	})
	if err != nil {
		return o.withSetHint(c, fmt.Errorf("send to %s: %w", queue, err), queue)
	}
	if o.wait > 0 {
		return o.printResult(c, api, queue, sent)
	}
	return PrintSent(c, &o.out, sent, template.IfExists)
}

// withSetHint replaces the advice of the API for an unknown set by commands.
func (o *sendOptions) withSetHint(c *cobra.Command, err error, queue string) error {
	e, _ := errors.AsType[*client.Error](err)
	if e == nil || e.Code != client.CodeSetNotFound {
		return err
	}
	advice := fmt.Sprintf("There is no set %s. Look for it with `%s`, or create it with `%s`.",
		o.set, commandLine(c, "set", "list"), commandLine(c, "set", "create", o.set, "--queue", queue))
	return cli.Explained(err, strings.Replace(err.Error(), e.Detail, advice, 1))
}

func (o *sendOptions) checkWait(f *pflag.FlagSet) error {
	switch {
	case !f.Changed("wait"):
	case o.wait <= 0:
		return fmt.Errorf("--wait %s: use a positive time, such as 30s", o.wait)
	case o.lines:
		return errors.New(`--wait does not work with --lines: send the lines with --set, and use "fastqueue set wait"`)
	case cli.IsTyped(f.Lookup("keep")) && o.keep.Value == 0:
		return errors.New("--wait does not work with --keep 0, because only a job that is kept has a result")
	}
	return nil
}

// printResult waits for the job that was sent. If the wait fails, the error must not suggest sending the job again.
func (o *sendOptions) printResult(c *cobra.Command, api *client.Client, queue string, sent client.Sent) error {
	id := shortID(sent.MessageID)
	isSignal := sent.Duplicate && o.ifExists == string(client.IfExistsSignal)
	if isSignal {
		c.PrintErrf("Job %s has the same key, and has got the body as a signal. The command waits for that job.\n", id)
	} else if sent.Duplicate {
		c.PrintErrf("Nothing was sent, because job %s has the same key. The command waits for that job.\n", id)
	}
	w := jobWait{queue: queue, job: client.ByID(sent.MessageID), name: []string{id}, timeout: o.wait}
	job, err := w.wait(c, api)
	if err == nil {
		return w.print(c, &o.out, &job)
	}
	if cli.HasError[*client.Error](err) && (!sent.Duplicate || isSignal) {
		err = cli.Partly(fmt.Errorf("the job was sent, but the wait has failed: %w\nTo wait again: %s", err, w.again(c)))
	}
	if o.out.JSON() {
		return errors.Join(err, PrintID(c.OutOrStdout(), &o.out, sent))
	}
	return err
}

// putTime sets the time of --at, which takes the place of a delay from the settings.
func (o *sendOptions) putTime(f *pflag.FlagSet, m *client.Message, now time.Time) error {
	if !f.Changed("at") {
		return nil
	}
	at, err := input.NextTime(o.at, now)
	switch {
	case cli.IsTyped(f.Lookup("delay")):
		return errors.New("both --at and --delay say when the messages are ready: give only one of them")
	case err != nil:
		return fmt.Errorf("--at %q: %w", o.at, err)
	case at.Before(now.Add(-latestRetry)):
		return fmt.Errorf("--at %q: %s is in the past: use a later time, or leave the flag out", o.at, at.Format(time.RFC3339))
	case at.Sub(now) > limits.MaxDelay:
		return fmt.Errorf("--at %q: use a time within %s", o.at, cli.ShownSeconds(int64(limits.MaxDelay.Seconds())))
	}
	m.ReadyAt, m.Delay = at, 0
	return nil
}

// latestRetry is how long --at can be in the past, so that a command with --idempotency-key can run again.
const latestRetry = 10 * time.Minute

// PrintSent prints the ID of a message, and says if it is an earlier one.
func PrintSent(c *cobra.Command, out *cli.Output, sent client.Sent, ifExists client.IfExists) error {
	if sent.Duplicate && ifExists == client.IfExistsSignal {
		c.PrintErrln("An earlier job has the same key, and has got the body as a signal. This is its ID:")
	} else if sent.Duplicate {
		c.PrintErrln("Nothing was sent, because an earlier message has the same key. This is its ID:")
	}
	return PrintID(c.OutOrStdout(), out, sent)
}

// PrintID prints the ID of a message.
func PrintID(w io.Writer, out *cli.Output, sent client.Sent) error {
	response := struct {
		client.Sent
		Status string `json:"status"`
	}{sent, "sent"}
	return out.Print(w, response, func(t *tabwriter.Writer) { fmt.Fprintln(t, sent.MessageID) })
}

// checkKeys returns an error for keys that every node would reject, or that have no use.
func (o *sendOptions) checkKeys() error {
	longest := limits.MaxIdempotencyKeyBytes
	if o.lines {
		longest -= len(".1000000000.10") // see keyOf
	}
	switch {
	case o.idempotencyKey != "" && (!input.IsLabel(o.idempotencyKey, longest) || strings.Trim(o.idempotencyKey, " ") != o.idempotencyKey):
		return fmt.Errorf("--idempotency-key %q: use 1 to %d bytes of printable UTF-8, without spaces at the ends", o.idempotencyKey, longest)
	case o.lines && o.key != "":
		return errors.New("--key does not work with --lines: the queue would store only the first line")
	}
	return nil
}

// source opens the source of the body.
func (o *sendOptions) source(c *cobra.Command, body []string) (io.ReadCloser, error) {
	argument := len(body) == 1 && body[0] != "-"
	switch {
	case argument && o.bodyFile != "":
		return nil, errors.New("both the argument and --body-file are a body: give only one of them")
	case argument && o.lines:
		return nil, errors.New("--lines works with --body-file or standard input, not with an argument")
	case argument:
		return io.NopCloser(strings.NewReader(body[0])), nil
	case o.bodyFile != "":
		return OpenBody(c, o.bodyFile)
	}
	stdin, ok := c.InOrStdin().(*os.File)
	if ok && len(body) == 0 && term.IsTerminal(int(stdin.Fd())) {
		return nil, errors.New("the body is missing: give it as an argument, with --body-file, or on standard input (- reads what you type)")
	}
	return io.NopCloser(c.InOrStdin()), nil
}

// OpenBody opens the file of --body-file.
func OpenBody(c *cobra.Command, name string) (io.ReadCloser, error) {
	if name == "-" {
		return io.NopCloser(c.InOrStdin()), nil
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("--body-file: %w", err)
	}
	return f, nil
}

// ReadBody reads the body of one message.
func ReadBody(r io.Reader) (string, error) {
	var b bytes.Buffer
	if _, err := b.ReadFrom(io.LimitReader(r, cli.MaxBodyBytes+1)); err != nil {
		return "", fmt.Errorf("body: %w", err)
	}
	switch {
	case b.Len() > cli.MaxBodyBytes:
		return "", cli.Usage(fmt.Errorf("the body is longer than %d bytes: store it elsewhere and send its address, or send each line as a message with --lines", cli.MaxBodyBytes))
	case b.Len() == 0:
		return "", cli.Usage(errors.New("the body is empty: a message needs at least one byte"))
	}
	return b.String(), CheckText("the body", b.String())
}

// CheckText returns an error for bytes that JSON cannot hold.
func CheckText(what, text string) error {
	if utf8.ValidString(text) {
		return nil
	}
	return cli.Usage(fmt.Errorf("%s is %w; encode binary data, for example with base64 -w0 FILE | fastqueue send QUEUE", what, input.ErrNotUTF8))
}

// WarnOfEncoding warns of a body that its workers probably cannot read.
func WarnOfEncoding(c *cobra.Command, body string) {
	if strings.HasPrefix(body, input.ByteOrderMark) {
		c.PrintErrln("Warning: the body begins with a byte-order mark, which many JSON parsers reject. It is sent as it is. Save the file as UTF-8 without BOM.")
	} else if input.Check(body) != nil {
		c.PrintErrln("Warning: the body has NUL bytes and may be UTF-16. It is sent as it is. Save text as UTF-8.")
	}
}
