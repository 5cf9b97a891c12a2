package cli

import (
	"fmt"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"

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

// otherNames are the words that other queues and tools have for our commands.
var otherNames = map[string]string{
	"enqueue": "send", "publish": "send", "push": "send", "put": "send",
	"dequeue": "receive", "consume": "receive", "pop": "receive", "work": "receive", "worker": "receive",
	"start": "serve", "server": "serve", "ls": "list", "rm": "delete", "add": "create", "retry": "return", "redrive": "return", "health": "status",
	"result": "wait", "await": "wait", "batch": "set", "close": "seal",
}

// unknownCommand returns an error that names the commands that the user may mean.
func unknownCommand(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	return Usage(fmt.Errorf("%q is not a command of %s%s; %q lists the commands", args[0], c.CommandPath(), commandHint(c, args[0]), c.CommandPath()+" --help"))
}

// commandHint suggests the commands with this name in other places, or the most similar subcommand.
func commandHint(c *cobra.Command, word string) string {
	name := strings.ToLower(word)
	if ours, ok := otherNames[name]; ok {
		name = ours
	}
	paths := pathsOfCommands(c, name)
	if len(paths) == 0 {
		paths = pathsOfCommands(c.Root(), name)
	}
	if len(paths) > 0 {
		return " (did you mean " + strings.Join(paths, " or ") + "?)"
	}
	var names []string
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			names = append(names, sub.Name())
		}
	}
	return DidYouMean(word, names)
}

// pathsOfCommands returns the quoted paths of the nearest commands below c that have a name.
func pathsOfCommands(c *cobra.Command, name string) (paths []string) {
	for level := c.Commands(); len(level) > 0 && len(paths) == 0; {
		var next []*cobra.Command
		for _, sub := range level {
			if sub.IsAvailableCommand() && sub.Name() == name {
				paths = append(paths, strconv.Quote(sub.CommandPath()))
			}
			next = slices.Concat(next, sub.Commands())
		}
		level = next
	}
	return paths
}
