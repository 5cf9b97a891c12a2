package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

const rightsHelp = `A right is one of these texts. Put it in quotes, because the shell replaces *:

  'look QUEUE'     see the settings and numbers of a queue, but no messages
  'send QUEUE'     look, send messages, wait for their results, and use the sets of the queue
  'receive QUEUE'  look, and receive, delete and return messages
  'manage QUEUE'   all of the above, and create, change, purge and delete the queue
  backup           download a backup
  admin            everything; only users can have it

QUEUE is the name of a queue, or the start of names followed by *. 'look *' is for all queues.`

// noRights is the argument that takes all rights away.
const noRights = "none"

func newUserRightsCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:     "rights [USER] [RIGHT...]",
		Aliases: []string{"me", "whoami"},
		Short:   "Show or replace the rights of a user",
		Long: `Show what you can do and who the admins are. With USER, show the rights of another user. With RIGHT, replace them.

Only admins can see and change the rights of others. New rights apply to the next request, so nobody has to log in again.

` + rightsHelp + `

The word none takes all rights away.`,
		Example: `  fastqueue auth rights
  fastqueue auth rights ada
  fastqueue auth rights ada 'look *' 'manage orders.*'
  fastqueue auth rights ada none`,
		Args: cobra.ArbitraryArgs,
		PreRunE: func(_ *cobra.Command, args []string) error {
			if len(args) < 2 || len(args) == 2 && args[1] == noRights {
				return nil
			}
			return checkRights(args[1:])
		},
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		if len(args) > 1 {
			return replaceRights(c, api, &out, args[0], args[1:])
		}
		me, err := admin.New(api).Caller(c.Context())
		if err != nil {
			return fmt.Errorf("show rights: %w", err)
		}
		if len(args) == 0 || args[0] == me.Username {
			return out.Print(c.OutOrStdout(), me, func(t *tabwriter.Writer) { fmt.Fprintln(t, describeCaller(&me)) })
		}
		u, err := userNamed(c.Context(), api, args[0])
		if err != nil {
			return fmt.Errorf("show rights of %s: %w", args[0], err)
		}
		return out.Print(c.OutOrStdout(), u, func(t *tabwriter.Writer) { fmt.Fprintf(t, "%s can: %s\n", u.Username, shownRights(u.Can)) })
	})
}

// replaceRights also prints the old rights, so that a mistake can be undone.
func replaceRights(c *cobra.Command, api *client.Client, out *cli.Output, name string, can []string) error {
	if can[0] == noRights {
		can = []string{}
	}
	before, err := userNamed(c.Context(), api, name)
	if err == nil {
		err = admin.New(api).SetRights(c.Context(), name, can)
	}
	if err != nil {
		return fmt.Errorf("set rights of %s: %w", name, err)
	}
	return out.Print(c.OutOrStdout(), map[string]any{"username": name, "can": can}, func(t *tabwriter.Writer) {
		fmt.Fprintf(t, "%s can now: %s\nBefore: %s\n", name, shownRights(can), shownRights(before.Can))
	})
}

func userNamed(ctx context.Context, api *client.Client, name string) (admin.User, error) {
	for u, err := range admin.New(api).Users(ctx) {
		if err != nil || u.Username == name {
			return u, err
		}
	}
	return admin.User{}, cli.WithExitCode(errors.New("there is no user with this name; `fastqueue auth list` lists the users"), cli.ExitNotFound)
}

// holder is a user or an API key with a right.
type holder struct{ kind, name, id, right string }

func newWhoCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:   "who ACTION [QUEUE]",
		Short: "List the users and API keys that can do something (admins only)",
		Long: `List the users and API keys that can do something, and the right that allows it. Admins can do everything.

ACTION is look, send, receive or manage with a queue, or backup or admin.`,
		Example: `  fastqueue auth who manage orders.place
  fastqueue auth who admin`,
		Args: cobra.RangeArgs(1, 2),
		PreRunE: func(_ *cobra.Command, args []string) error {
			return checkRights([]string{strings.Join(args, " ")})
		},
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		users, err := cli.Collect(admin.New(api).Users(c.Context()))
		if err != nil {
			return fmt.Errorf("list users: %w", err)
		}
		keys, err := cli.Collect(admin.New(api).APIKeys(c.Context(), ""))
		if err != nil {
			return fmt.Errorf("list API keys: %w", err)
		}
		right := strings.Join(args, " ")
		var holders []holder
		users = slices.DeleteFunc(users, func(u admin.User) bool {
			by := rightFor(u.Can, right)
			if by != "" {
				holders = append(holders, holder{"user", u.Username, "-", by})
			}
			return by == ""
		})
		keys = slices.DeleteFunc(keys, func(k admin.APIKey) bool {
			by := rightFor(k.Can, right)
			if by != "" && !k.Expired {
				holders = append(holders, holder{"API key", k.Name, k.ID, by})
			}
			return by == "" || k.Expired
		})
		return out.Print(c.OutOrStdout(), map[string]any{"users": users, "api_keys": keys}, func(t *tabwriter.Writer) {
			fmt.Fprintln(t, "WHO\tNAME\tID\tBECAUSE OF")
			for _, h := range holders {
				fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", h.kind, h.name, h.id, h.right)
			}
		})
	})
}

// rightFor returns the first right of a list that includes another one, or nothing.
func rightFor(can []string, wanted string) string {
	want, _ := rights.Parse(wanted)
	for _, text := range can {
		if r, ok := rights.Parse(text); ok && rights.Includes(r, want.Verb, want.Pattern) {
			return text
		}
	}
	return ""
}

// shownRights returns a list for a sentence or a table.
func shownRights(can []string) string {
	if len(can) == 0 {
		return "nothing"
	}
	return strings.Join(can, ", ")
}

// describeCaller returns a text with the name and the rights of a caller, and the admins who can grant more rights.
func describeCaller(me *admin.Caller) string {
	if me.APIKey != "" {
		return fmt.Sprintf("The API key %s, ID %s, can: %s", me.APIKey, me.APIKeyID, shownRights(me.Can))
	}
	return fmt.Sprintf("%s can: %s\nAdmins: %s", me.Username, shownRights(me.Can), strings.Join(me.Admins, ", "))
}

// canFlag is the list of rights of a new user or an API key.
type canFlag []string

func (f *canFlag) addFlag(flags *pflag.FlagSet) {
	flags.StringArrayVar((*[]string)(f), "can", nil, "right such as 'receive jobs'; can be given several times")
}

// checkRights returns an error for the first text that is not a right.
func checkRights(can []string) error {
	for _, text := range can {
		if _, ok := rights.Parse(text); !ok {
			return cli.Usage(fmt.Errorf("%s; %q explains the rights", rightProblem(text), "fastqueue auth rights --help"))
		}
	}
	return nil
}

// The first words of rights.
var (
	onQueues = []string{"look", "send", "receive", "manage"}
	others   = []string{"backup", "admin"}
	Actions  = slices.Concat(onQueues, others)
)

func rightProblem(text string) string {
	verb, pattern, _ := strings.Cut(text, " ")
	switch {
	case slices.Contains(others, verb):
		return fmt.Sprintf("%q is not a right: %s is for no queue, so write only %[2]s", text, verb)
	case !slices.Contains(onQueues, verb):
		return fmt.Sprintf("%q is not a right%s: the rights are '%s QUEUE', %s", text, cli.DidYouMean(verb, Actions),
			strings.Join(onQueues, " QUEUE', '"), strings.Join(others, " and "))
	case pattern == "":
		return fmt.Sprintf("%q needs a queue in the same quotes, such as '%[2]s jobs', or '%[2]s *' for all queues", text, verb)
	case strings.ContainsAny(pattern, ", "):
		return fmt.Sprintf("%q is not one right: put each right in its own quotes, without other spaces", text)
	case strings.Contains(strings.TrimSuffix(pattern, "*"), "*"):
		return fmt.Sprintf("%q is not a right: * can only be at the end", text)
	}
	return fmt.Sprintf("%q is not a right: names of queues have only letters, digits, - _ and .", text)
}

// WithRightHint explains the error of a request that was forbidden: who lacks which right, and how to get it.
func WithRightHint(c *cobra.Command, err error) error {
	failed, _ := errors.AsType[*client.Error](err)
	if failed == nil || failed.Code != client.CodeRegistrationClosed && failed.Right == "" || c.Flags().Lookup("api-key-file") == nil {
		return err
	}
	api, openErr := cli.ConnectionOf(c.Flags()).Open()
	if openErr != nil {
		return err
	}
	defer api.Close()
	me, askErr := admin.New(api).Caller(c.Context())
	if askErr != nil {
		return err
	}
	return cli.Explained(err, strings.Replace(err.Error(), failed.Detail, missingRight(&me, failed.Right), 1))
}

// missingRight explains how to get a right. It is empty or admin if only admins can do what was tried.
func missingRight(me *admin.Caller, right string) string {
	isKey := me.APIKey != ""
	ask := "Ask"
	if strings.Contains(right, " ") { // the name of a queue, which may have a typing error
		ask = "Check the name, or ask"
	}
	admins := strings.Join(me.Admins, " or ")
	if len(me.Admins) > 3 {
		admins = strings.Join(me.Admins[:3], ", ") + " or another admin"
	}
	var wanted []string
	for _, text := range append(slices.Clone(me.Can), right) {
		wanted = append(wanted, cli.ShellWord(text))
	}
	switch {
	case isKey && (right == "" || right == "admin"):
		return "Only admins can do this, and API keys are never admins. Use the login of an admin"
	case right == "" || right == "admin":
		return fmt.Sprintf("Only admins can do this, and %s is not one. Ask %s", me.Username, admins)
	case me.Issuer != "":
		return fmt.Sprintf("%s lacks the right %q. %s %s to add it to a rule of the issuer %s", me.Username, right, ask, cmp.Or(admins, "an admin"), me.Issuer)
	case isKey:
		return fmt.Sprintf("The API key %s lacks the right %q. %s an admin to grant it:\n  fastqueue auth api-key update %s --can %s",
			me.APIKey, right, ask, me.APIKeyID, strings.Join(wanted, " --can "))
	}
	return fmt.Sprintf("%s lacks the right %q. %s %s to grant it:\n  fastqueue auth rights %s %s", me.Username, right, ask, admins, cli.ShellWord(me.Username), strings.Join(wanted, " "))
}
