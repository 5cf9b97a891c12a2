package main

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	admincmd "github.com/fastqueue/fastqueue/cmd/fastqueue/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/bench"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

const (
	completionTime = time.Second // limit for requests to the cluster
	maxCompletions = 1000
)

// addCompletions lets the shell complete the flags and arguments of a command.
func addCompletions(c *cobra.Command) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		complete := valuesOf(f)
		if complete == nil { // the shell completes it with files
			return
		}
		if err := c.RegisterFlagCompletionFunc(f.Name, complete); err != nil {
			panic(err) // a programming error: registered twice
		}
	})
	if lists := namesFor(c); lists != nil {
		c.ValidArgsFunction = completeNames(lists)
	}
	if c.LocalFlags().Lookup("data-dir") != nil {
		if err := c.MarkFlagDirname("data-dir"); err != nil {
			panic(err) // a programming error: no such flag
		}
	}
}

// valuesOf returns the completion of a flag, or nil if there is none.
func valuesOf(f *pflag.Flag) cobra.CompletionFunc {
	var values []cobra.Completion
	value := f.Value
	if last, ok := value.(cli.LastValue); ok {
		value = last.Value
	}
	if list, ok := value.(*cli.Choice); ok {
		values = list.Values
	}
	switch f.Name {
	case "mode":
		values = []cobra.Completion{bench.ModeSend, bench.ModeLoop, bench.ModeFill}
	case "can":
		values = commonRights
	case "queue", "to", "dead-letter-queue", "on-dead":
		return func(c *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
			return complete(c, queueNames)
		}
	case "set":
		return func(c *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
			return complete(c, setNames)
		}
	case "username", "url", "group", "key", "tag", "remove-tag", "prefix", "cron", "time-zone", "body", "reason": // no files
	default:
		if values == nil {
			return nil
		}
	}
	return cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)
}

// lister returns the words that an argument can have.
type lister func(context.Context, *client.Client) []string

// commonRights are the rights that the shell offers.
var commonRights = []cobra.Completion{"look *", "send *", "receive *", "manage *", "backup", "admin"}

// namesFor returns a function for each argument of a command that can be completed. The first one that cannot ends the list.
func namesFor(c *cobra.Command) (lists []lister) {
	if c.Name() == "create" {
		return nil
	}
	known := map[string]lister{"QUEUE": queueNames, "NODE": nodeNames, "USER": userNames, "KEY-ID": apiKeyIDs, "SCHEDULE": scheduleNames, "SET": setNames,
		"RIGHT":  func(context.Context, *client.Client) []string { return commonRights },
		"ACTION": func(context.Context, *client.Client) []string { return admincmd.Actions }}
	for _, word := range strings.Fields(c.Use)[1:] {
		list := known[strings.Trim(word, "[].")]
		if list == nil {
			break
		}
		lists = append(lists, list)
	}
	return lists
}

func queueNames(ctx context.Context, api *client.Client) (names []string) {
	for q, err := range api.EachQueue(ctx, client.QueueFilter{}) {
		if err != nil || len(names) == maxCompletions {
			break
		}
		names = append(names, q.Name)
	}
	return names
}

func scheduleNames(ctx context.Context, api *client.Client) (names []string) {
	for s, err := range api.Schedules(ctx) {
		if err != nil || len(names) == maxCompletions {
			break
		}
		names = append(names, s.Name)
	}
	return names
}

func setNames(ctx context.Context, api *client.Client) (names []string) {
	for s, err := range api.Sets(ctx) {
		if err != nil || len(names) == maxCompletions {
			break
		}
		names = append(names, s.Name)
	}
	return names
}

func nodeNames(ctx context.Context, api *client.Client) (names []string) {
	view, err := admin.New(api).Cluster(ctx)
	if err != nil {
		return nil
	}
	for _, m := range view.Members {
		names = append(names, m.Name)
	}
	return names
}

func userNames(ctx context.Context, api *client.Client) (names []string) {
	for u, err := range admin.New(api).Users(ctx) {
		if err != nil || len(names) == maxCompletions {
			break
		}
		names = append(names, u.Username)
	}
	return names
}

func apiKeyIDs(ctx context.Context, api *client.Client) (ids []string) {
	for k, err := range admin.New(api).APIKeys(ctx, "") {
		if err != nil || len(ids) == maxCompletions {
			break
		}
		ids = append(ids, cobra.CompletionWithDesc(k.ID, k.Name))
	}
	return ids
}

// completeNames completes arguments with names from the cluster.
func completeNames(lists []lister) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) >= len(lists) {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return complete(c, lists[len(args)])
	}
}

// complete returns names from the cluster. After an error there are none, because a shell can't show the error.
func complete(c *cobra.Command, list lister) ([]cobra.Completion, cobra.ShellCompDirective) {
	api := completionClient(c)
	if api == nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	defer api.Close()
	ctx, cancel := context.WithTimeout(c.Context(), completionTime)
	defer cancel()
	return list(ctx, api), cobra.ShellCompDirectiveNoFileComp
}

// completionClient returns a client with the credential of the command line that is being typed, or
// nil if there is none. It does not use a user name and password without cached tokens, because
// each completion would be another login.
func completionClient(c *cobra.Command) *client.Client {
	settings, err := cli.LoadConfiguration(c)
	if err != nil || settings.Resolve(c) != nil {
		return nil
	}
	to := cli.ConnectionOf(c.Flags())
	config, _, err := to.Credentials()
	if err != nil || config.Username != "" && config.Tokens == nil || !cli.HasCredential(&config) {
		return nil
	}
	api, err := to.Connect(config)
	if err != nil {
		return nil
	}
	return api
}
