package queue

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// createdLength is the maximum length of a queue that --create creates. It is as large as that of a queue from the SQS API,
// because the user has not chosen a limit.
const createdLength = 100_000_000

// CreateFlag is the flag --create of commands that use a queue.
type CreateFlag bool

func (create *CreateFlag) AddFlag(f *pflag.FlagSet) {
	f.BoolVar((*bool)(create), "create", false, fmt.Sprintf("create the queue if it does not exist, with a maximum length of %d", createdLength))
}

// Try calls use. If the flag is set, it refuses a queue that a stranger has created first. If the queue
// does not exist, it then creates the queue and calls use again.
func (create CreateFlag) Try(ctx context.Context, api *client.Client, queue string, use func() error) error {
	if create {
		if err := refuseStranger(ctx, api, queue); err != nil {
			return err
		}
	}
	err := use()
	if !cli.HasCode(err, client.CodeQueueNotFound) {
		return err
	}
	if !create {
		return fmt.Errorf("%w To create it, use --create", err)
	}
	_, err = api.CreateQueue(ctx, queue, client.QueueSettings{MaxLength: createdLength})
	if cli.HasCode(err, client.CodeQueueExists) {
		err = refuseStranger(ctx, api, queue)
	}
	if err != nil {
		return fmt.Errorf("create queue %s: %w", queue, err)
	}
	return use()
}

// refuseStranger ignores errors, because the command's own request reports them, and a worker outlasts them.
func refuseStranger(ctx context.Context, api *client.Client, queue string) error {
	if have, _ := api.Queue(ctx, queue); have.Refusal != "" {
		return errors.New(have.Refusal)
	}
	return nil
}
