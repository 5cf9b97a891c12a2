package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/internal/input"
)

// CompleteTree adds to all commands what they have in common: the parsers of values, and errors for wrong
// arguments and flags.
func CompleteTree(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	root.SetFlagErrorFunc(flagError)
	for _, c := range AllCommands(root) {
		if c.HasSubCommands() && c.Run == nil && c.RunE == nil {
			c.Args = unknownCommand
			c.RunE = func(c *cobra.Command, _ []string) error { return c.Help() }
		} else if check := c.Args; check != nil {
			c.Args = func(c *cobra.Command, args []string) error {
				if err := check(c, args); err != nil {
					return WrongArguments(c, args, err)
				}
				return nil
			}
		}
		UseParsers(c)
	}
	if help, _, err := root.Find([]string{"help"}); err == nil {
		help.Args = func(_ *cobra.Command, args []string) error {
			if parent, rest, _ := root.Find(args); parent.HasSubCommands() {
				return unknownCommand(parent, rest)
			}
			return nil
		}
	}
}

// flagError explains an unknown flag or a wrong value.
func flagError(c *cobra.Command, err error) error {
	if c.HasSubCommands() && c.Flags().NArg() > 0 { // the flag may be right for the command that was meant
		return unknownCommand(c, c.Flags().Args())
	}
	suggestion := ""
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		var names []string
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				names = append(names, "--"+f.Name)
			}
		})
		if len(unknown.GetSpecifiedName()) > 1 {
			suggestion = DidYouMean("--"+unknown.GetSpecifiedName(), names)
		}
	}
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		err = fmt.Errorf("--%s %q: %w", invalid.GetFlag().Name, invalid.GetValue(), invalid.Unwrap())
	}
	return Usage(fmt.Errorf("%w%s; %q lists the flags", err, suggestion, c.CommandPath()+" --help"))
}

// WrongArguments names the argument that is missing or one too many, and shows the usage. cause is
// the error of cobra.
func WrongArguments(c *cobra.Command, args []string, cause error) error {
	names := strings.Fields(c.Use)[1:]
	var required []string
	endless := false // the last one can be repeated
	for _, name := range names {
		if !strings.HasPrefix(name, "[") {
			required = append(required, strings.TrimSuffix(name, "..."))
		}
		endless = strings.HasSuffix(strings.TrimSuffix(name, "]"), "...")
	}
	what := cause.Error()
	switch missing := required[min(len(args), len(required)):]; {
	case len(missing) == 1:
		what = missing[0] + " is missing"
	case len(missing) > 1:
		what = strings.Join(missing, " and ") + " are missing"
	case len(args) > len(names) && !endless:
		extra := args[len(names)]
		if scheme, _, isURL := strings.Cut(extra, "://"); isURL { // it can contain a password or a token
			extra = scheme + "://..."
		}
		what = fmt.Sprintf("%q is one argument too many", extra)
	}
	example := c.CommandPath() + " --help"
	for line := range strings.Lines(c.Example) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "fastqueue ") {
			example = strings.TrimSuffix(line, " \\")
			break
		}
	}
	return Usage(fmt.Errorf("%s; usage: %s; for example: %s", what, c.UseLine(), example))
}

// maxSlips is the largest number of wrong letters in a typing error.
const maxSlips = 2

// DidYouMean returns a suggestion for an unknown word, or nothing.
func DidYouMean(word string, known []string) string {
	if best, slips := nearest(word, known); best != "" && slips <= max(maxSlips, len(word)/3) {
		return fmt.Sprintf(" (did you mean %q?)", best)
	}
	return ""
}

// nearest returns the most similar known word, and the number of letters in which it differs.
func nearest(word string, known []string) (best string, slips int) {
	for _, k := range known {
		if d := input.Distance(strings.ToLower(word), strings.ToLower(k)); best == "" || d < slips {
			best, slips = k, d
		}
	}
	return best, slips
}

// NewHelpTopics returns the help pages that belong to no command. root must have all its commands.
func NewHelpTopics(root *cobra.Command) []*cobra.Command {
	return []*cobra.Command{
		{Use: "exit-codes", Short: "Meaning of the exit codes", Long: exitCodesHelp()},
		{Use: "configuration", Short: "Flags, variables and the configuration file", Long: configurationHelp(root)},
	}
}

func exitCodesHelp() string {
	var b strings.Builder
	b.WriteString("Every command ends with one of these codes:\n\n")
	for _, m := range ExitMeanings() {
		fmt.Fprintf(&b, "  %2d  %s\n", m.Code, m.Meaning)
	}
	b.WriteString("\nIf a node ends with 75, start it again. It then waits until there is enough free disk space.")
	return b.String()
}

// CommandLineFlags returns the flags that no variable or configuration file sets, such as "--yes" or "send --wait".
func CommandLineFlags(root *cobra.Command) (flags []string) {
	for _, c := range AllCommands(root) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			switch {
			case f.Hidden || !HasSettings(c):
			case IsFlagOnly(f.Name):
				flags = append(flags, "--"+f.Name)
			case f.Annotations[noSettingAnnotation] != nil:
				flags = append(flags, strings.TrimPrefix(c.CommandPath(), root.Name()+" ")+" --"+f.Name)
			}
		})
	}
	slices.Sort(flags)
	return slices.Compact(flags)
}

func configurationHelp(root *cobra.Command) string {
	var flags, secrets strings.Builder
	for line := range slices.Chunk(CommandLineFlags(root), 7) {
		fmt.Fprintf(&flags, "  %s\n", strings.Join(line, ", "))
	}
	for _, s := range Secrets() {
		fmt.Fprintf(&secrets, "  %-26s %s\n", s.Variable, s.Meaning)
	}
	return fmt.Sprintf(configurationText, &flags, &secrets)
}

const configurationText = `You can set most flags in four ways. The first one in this list takes precedence:

  1. the command line         --log-level debug
  2. the environment          FASTQUEUE_LOG_LEVEL=debug
  3. the configuration file   log-level: debug
  4. the default

The variable of a flag is its name in capitals, with FASTQUEUE_ in front and _ instead of -. An empty variable has no effect. Use
commas for several values.

These flags work only on the command line:

%s
The update commands and "task resume" change only what the command line says.

Values have the same forms in all places:

  duration   90 (seconds), 500ms, 1m30s, 1d12h, 2w
  time       2030-12-24 18:00 (local), 2030-12-24 18:00 Europe/Berlin, 2030-12-24T18:00:00Z
  size       65536 (bytes), 256K, 10Gi, 512MiB, 20GB; only KB, MB, GB and TB are powers of 1000
  switch     true, yes, on; false, no, off
  path       ~/ is your home directory

The configuration file is YAML, with the names of flags as keys. It can hold settings of several commands. An unknown name is an
error. The program reads the first of these files:

  1. the file of --config
  2. the file of FASTQUEUE_CONFIG
  3. fastqueue/config.yaml in your configuration directory, if it exists

An example:

  data-dir: /var/lib/fastqueue
  peers: [n1:9081, n2:9081, n3:9081]
  drain-time: 10s

Secrets come from files or from these variables:

%s
Commands use the first of these credentials: an API key, --username with a password, an access token, the login of "fastqueue auth
login", and the admin password in --data-dir. The last one works only on the machine of the node, at its loopback address.

"fastqueue config show" prints all settings, their origin and the credentials.`
