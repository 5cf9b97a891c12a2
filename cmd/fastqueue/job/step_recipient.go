package job

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// recipientFlags are the flags that the commands signal and stop share.
type recipientFlags struct{ key, group, idempotencyKey, version string }

func (o *recipientFlags) add(f *pflag.FlagSet) {
	f.StringVar(&o.key, "key", "", "key of the job, instead of its ID")
	f.StringVar(&o.group, "group", "", "group of --key, if each group has its own keys")
	f.StringVar(&o.idempotencyKey, "idempotency-key", "",
		"key that makes it safe to run the command again; 1 to 128 bytes of printable UTF-8 (default: a random key)")
	addVersionFlag(f, &o.version)
}

func (o *recipientFlags) check(f *pflag.FlagSet) error {
	return cmp.Or(
		checkVersion(f, true),
		checkName(f, "key", o.key, limits.MaxKeyBytes),
		checkName(f, "group", o.group, limits.MaxGroupBytes),
		checkName(f, "idempotency-key", o.idempotencyKey, limits.MaxIdempotencyKeyBytes))
}

// take returns the job that --key or else the first argument names, and the other arguments.
func (o *recipientFlags) take(f *pflag.FlagSet, args []string) (job client.Ref, rest []string, err error) {
	switch {
	case o.key != "":
		return client.ByKey(o.key).InGroup(o.group).IfVersion(o.version), args, nil
	case !isMessageID(args[0]):
		const advice = `use one from "fastqueue peek", such as 2f; --key names a job by its key`
		return job, nil, fmt.Errorf("%q is not the ID of a job: %s", args[0], advice)
	case cli.IsTyped(f.Lookup("group")):
		return job, nil, errors.New("--group has no effect without --key")
	}
	return client.ByID(args[0]).IfVersion(o.version), args[1:], nil
}
