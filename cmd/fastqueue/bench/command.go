package bench

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// benchOptions are the flags of the bench command.
type benchOptions struct {
	cli.Connection
	Options
	stream string
}

// benchProtocols has the values of --stream.
var benchProtocols = map[string]client.Protocol{"auto": client.Automatic, "always": client.OnlyStream, "never": client.OnlyHTTP}

// maxBenchCallers bounds the memory of the order check, which grows with its square.
const maxBenchCallers = 4096

const benchExample = `  # 1,600 callers and three nodes; each caller sends the next message after the last response
  fastqueue bench --url http://127.0.0.1:9080 --url http://127.0.0.1:9180 --url http://127.0.0.1:9280 \
      --username admin --password-file fastqueue-data/admin-password --callers 1600 --duration 10s

  # 500 jobs per second: send, receive and delete a message
  fastqueue bench --mode loop --rate 500 --callers 128

  # the Go client with HTTP requests, as behind a proxy without WebSockets
  fastqueue bench --stream never --callers 256

  # a request for each message, as from clients in other languages
  fastqueue bench --http --callers 256

  # a queue with ten million messages
  fastqueue bench --mode fill --messages 10000000 --callers 1600`

const benchLong = `Measure a running cluster, and check that no message was lost, duplicated or reordered.

The command creates a queue, sends messages to it, and deletes it at the end. Each caller has one operation at a time. With
--rate, operations start on a schedule, and their latency includes the delay after the scheduled start. Without --rate, each
caller starts its next operation after the last one. The bodies are random letters, which the nodes cannot compress.

The callers share a Go client for each node. It sends over the stream, or over HTTP if a proxy offers none. To be sure what
you measure, set --stream. Over HTTP, the client sends the messages of concurrent callers in one request. With --http, each caller
has its own connection instead, and sends a request for each message.

Afterwards, the command receives all messages and checks them. It fails with exit code 1 if messages are lost, duplicated or out of
order. If you press Ctrl-C, it prints the measurements without this check.

Mode fill leaves the queue with its messages in the cluster, and prints its name.`

func NewCommand() *cobra.Command {
	var o benchOptions
	cmd := &cobra.Command{
		Use:     "bench",
		Short:   "Measure a running cluster and check that it loses no messages",
		Long:    benchLong,
		Example: benchExample,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.validate(); err != nil {
				return cli.Usage(err)
			}
			return o.run(cmd)
		},
	}
	f := cmd.Flags()
	o.Connection.AddFlags(f)
	f.StringVar(&o.Mode, "mode", ModeSend, "operation to measure: send, loop (send, receive and delete) or fill")
	f.IntVar(&o.Callers, "callers", 64, "number of callers, each with one operation at a time; 1 to 4096")
	f.BoolVar(&o.HTTP, "http", false, "send an HTTP request for each message instead of using the Go client")
	cli.AddChoice(f, &o.stream, "stream", "auto", "whether the Go client uses the stream: auto, always or never", "auto", "always", "never")
	f.IntVar(&o.Size, "size", 256, "bytes in the body of a message")
	f.DurationVar(&o.Duration, "duration", 10*time.Second, "time to send messages")
	f.Float64Var(&o.Rate, "rate", 0, "operations per second of all callers; 0 means no limit")
	f.IntVar(&o.Messages, "messages", 0, "number of messages to send in mode fill")
	return cmd
}

func (o *benchOptions) run(cmd *cobra.Command) error {
	api, err := o.open()
	if err != nil {
		return err
	}
	defer api.Close()
	if o.TLS, err = o.TLSConfig(); err != nil {
		return err
	}
	o.Options.URLs, o.RetryTimeout, o.Protocol = o.Connection.URLs, cli.RetryTimeout, benchProtocols[o.stream]
	err = Run(cmd.Context(), &o.Options, api, cmd.OutOrStdout(), cmd.ErrOrStderr())
	if errors.Is(err, ErrStopped) {
		return cli.StoppedError{}
	}
	return err
}

// open returns a client. Without other credentials it uses the admin password with which a cluster
// starts.
func (o *benchOptions) open() (*client.Client, error) {
	config, _, err := o.Credentials()
	if err != nil {
		return nil, err
	}
	if password := cli.SecretOfVariable(cli.AdminVariable); password != "" && !cli.HasCredential(&config) {
		return o.OpenAs(cli.AdminName, password)
	}
	return o.Connection.Open()
}

// validate returns an error for flags out of range.
func (o *benchOptions) validate() error {
	switch {
	case !slices.Contains([]string{ModeSend, ModeLoop, ModeFill}, o.Mode):
		return fmt.Errorf("--mode %q: use send, loop or fill", o.Mode)
	case (o.Mode == ModeFill) != (o.Messages > 0) || o.Messages > QueueLength:
		return fmt.Errorf("--messages %d: use 1 to %d with --mode fill, and leave it out otherwise", o.Messages, QueueLength)
	case o.Callers < 1 || o.Callers > maxBenchCallers:
		return fmt.Errorf("--callers %d: use 1 to %d", o.Callers, maxBenchCallers)
	case o.Size < MinSize || o.Size > cli.MaxBodyBytes:
		return fmt.Errorf("--size %d: use %d to %d bytes", o.Size, MinSize, cli.MaxBodyBytes)
	case o.HTTP && o.stream == "always":
		return errors.New("--http sends requests, and --stream always sends none: leave one of them out")
	case o.Duration <= 0:
		return fmt.Errorf("--duration %s: use more than 0s", o.Duration)
	case o.Rate < 0:
		return fmt.Errorf("--rate %g: use 0 or more", o.Rate)
	}
	return nil
}
