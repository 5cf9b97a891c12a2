package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/node"
)

func newConfigCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "config",
		Short:   "Show the configuration",
		Example: "  fastqueue config show serve",
	}
	c.AddCommand(newConfigShowCommand())
	return c
}

func newConfigShowCommand() *cobra.Command {
	var o cli.Output
	c := &cobra.Command{
		Use:   "show [COMMAND...]",
		Short: "Show all settings, their origin and the credentials",
		Long: `Show the settings of a command, or of all commands. The origin of a value is the environment, the configuration file or the
default. The command shows which secrets are set, but not their values.`,
		Example: `  fastqueue config show
  fastqueue config show serve
  FASTQUEUE_PEERS=n1:9081,n2:9081 fastqueue config show serve -o json
  fastqueue config show cluster status --config ./staging.yaml`,
		ValidArgsFunction: func(c *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
			at, _, err := c.Root().Find(args)
			if err != nil {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			var names []cobra.Completion
			for _, sub := range at.Commands() {
				if !sub.Hidden {
					names = append(names, sub.Name())
				}
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(c *cobra.Command, args []string) error {
			settings, err := configured(c, args)
			if err != nil {
				return err
			}
			return o.Print(c.OutOrStdout(), settings, settings.table)
		},
	}
	o.AddFlags(c.Flags())
	return c
}

// maxShownCommands limits the names of commands in a line of the table.
const maxShownCommands = 3

// shownSettings is the output of "config show".
type shownSettings struct {
	File        string         `json:"file"`        // empty when there is none
	Credentials string         `json:"credentials"` // a description; empty when there are none
	Settings    []shownSetting `json:"settings"`
}

// shownSetting is one setting, for all commands that have the same value for it.
type shownSetting struct {
	Name     string   `json:"name"`
	Value    string   `json:"value"`
	Origin   string   `json:"origin"`
	Commands []string `json:"commands"`
}

// configured returns the settings of one command, or of all. It uses a new command tree, because
// the flags of c are already set.
func configured(c *cobra.Command, names []string) (*shownSettings, error) {
	config, err := cli.LoadConfiguration(c)
	if err != nil {
		return nil, cli.Usage(err)
	}
	defer config.PrintWarnings(c)
	root := newRootCommand()
	from, rest, err := root.Find(names)
	if err != nil || len(rest) > 0 {
		return nil, cli.Usage(fmt.Errorf("%q is not a command of fastqueue; \"fastqueue --help\" lists the commands", strings.Join(names, " ")))
	}
	shown := &shownSettings{File: config.Path}
	to, _, err := config.ConfiguredConnection()
	if err != nil {
		return nil, cli.Usage(err)
	}
	if _, shown.Credentials, err = to.Credentials(); err != nil {
		shown.Credentials = "none: " + err.Error()
	}
	for _, cmd := range cli.AllCommands(from) {
		if !cmd.Runnable() || !cli.HasSettings(cmd) || cmd.Hidden && cmd != from {
			continue
		}
		if err := config.Resolve(cmd); err != nil {
			return nil, cli.Usage(err)
		}
		if cmd.Name() == "serve" || cmd.Name() == "join" {
			if err := node.CheckSettings(config); err != nil {
				return nil, cli.Usage(err)
			}
		}
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if cli.IsSetting(f) && !cli.IsChange(cmd, f) && (!f.Hidden || f.Changed) {
				shown.add(cmd, f)
			}
		})
	}
	slices.SortStableFunc(shown.Settings, func(a, b shownSetting) int { return strings.Compare(a.Name, b.Name) })
	for _, variable := range cli.SecretVariables() {
		if cli.SecretOfVariable(variable) != "" {
			shown.Settings = append(shown.Settings, shownSetting{Name: variable, Value: "(not shown)", Origin: "environment", Commands: []string{}})
		}
	}
	return shown, nil
}

// add adds a setting of one command.
func (s *shownSettings) add(cmd *cobra.Command, f *pflag.Flag) {
	name := strings.TrimPrefix(cmd.CommandPath(), "fastqueue ")
	for i, known := range s.Settings {
		if known.Name == f.Name && known.Value == f.Value.String() && known.Origin == cli.Origin(f) {
			s.Settings[i].Commands = append(known.Commands, name)
			return
		}
	}
	s.Settings = append(s.Settings, shownSetting{Name: f.Name, Value: f.Value.String(), Origin: cli.Origin(f), Commands: []string{name}})
}

// table prints one line for each setting. It adds the commands if they have different values.
func (s *shownSettings) table(w *tabwriter.Writer) {
	fmt.Fprintf(w, "Configuration file: %s\nCredentials: %s\n\nSETTING\tVALUE\tFROM\n", cmp.Or(s.File, "none"), cmp.Or(s.Credentials, "none"))
	for _, setting := range s.Settings {
		from := setting.Origin
		if s.differs(setting.Name) {
			names := setting.Commands
			if others := len(names) - maxShownCommands; others > 1 {
				names = append(slices.Clone(names[:maxShownCommands]), fmt.Sprintf("%d others", others))
			}
			from += " of " + strings.Join(names, ", ")
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", setting.Name, setting.Value, from)
	}
}

func (s *shownSettings) differs(name string) bool {
	n := 0
	for _, setting := range s.Settings {
		if setting.Name == name {
			n++
		}
	}
	return n > 1
}
