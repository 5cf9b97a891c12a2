package cli

import (
	"iter"
	"math"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
)

// NewAPICommand completes a command that makes requests to a cluster. run gets a client that has
// credentials. Without an output, the command has no flag --output.
func NewAPICommand(c *cobra.Command, out *Output, run func(c *cobra.Command, api *client.Client, args []string) error) *cobra.Command {
	var to Connection
	to.AddFlags(c.Flags())
	if out != nil {
		out.AddFlags(c.Flags())
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		api, err := to.Open()
		if err != nil {
			return err
		}
		defer api.Close()
		return run(c, api, args)
	}
	return c
}

// Collect returns all items of a list that comes in pages. The result is never nil, so JSON shows
// an empty list instead of null.
func Collect[T any](items iter.Seq2[T, error]) ([]T, error) {
	all, _, err := CollectUpTo(items, math.MaxInt)
	return all, err
}

// CollectUpTo is Collect for the first items of a list. It reports whether the list has more.
func CollectUpTo[T any](items iter.Seq2[T, error], limit int) (first []T, more bool, err error) {
	first = []T{}
	for item, err := range items {
		if err != nil {
			return nil, false, err
		}
		if len(first) == limit {
			return first, true, nil
		}
		first = append(first, item)
	}
	return first, false, nil
}
