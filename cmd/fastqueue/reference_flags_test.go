package main

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// flagRow is what the reference says of a flag. Commands with the same text share a row.
type flagRow struct{ name, value, usage string }

func rowOfFlag(f *pflag.Flag) flagRow {
	return flagRow{f.Name, strings.Trim(f.DefValue, "[]"), f.Usage}
}

// commandsByFlag returns the flags that help shows, with the commands at or below c that have them. A command stands for its
// subcommands if most of them, and at least two, have the flag.
func commandsByFlag(c *cobra.Command) map[flagRow][]string {
	all := map[flagRow][]string{}
	name := strings.TrimPrefix(c.CommandPath(), c.Root().Name()+" ")
	if cli.HasSettings(c) {
		c.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden && f.Name != "help" && f.Name != "version" {
				all[rowOfFlag(f)] = []string{name}
			}
		})
	}
	subcommands := slices.DeleteFunc(slices.Clone(c.Commands()), func(sub *cobra.Command) bool { return !sub.IsAvailableCommand() })
	count := map[flagRow]int{}
	for _, sub := range subcommands {
		for row, commands := range commandsByFlag(sub) {
			all[row] = append(all[row], commands...)
			count[row]++
		}
	}
	for row, n := range count {
		if c.HasParent() && n > max(1, len(subcommands)/2) {
			all[row] = []string{name}
		}
	}
	return all
}

func (p *referencePage) writeFlags() {
	var ofClients pflag.FlagSet
	new(cli.Connection).AddFlags(&ofClients)
	new(cli.Output).AddFlags(&ofClients)
	tables, flagOnly := map[string][][]string{}, map[string]bool{}
	for row, commands := range commandsByFlag(newRootCommand()) {
		heading := "### Single commands"
		if f := ofClients.Lookup(row.name); f != nil && rowOfFlag(f) == row {
			heading = "### Clients"
		} else if slices.Contains(commands, "serve") || slices.Contains(commands, "join") {
			heading = "### Nodes"
		}
		slices.Sort(commands)
		name := backquoted("--" + row.name)
		tables[heading] = append(tables[heading], []string{name, strings.Join(commands, ", "), backquoted(row.value), row.usage})
		if cli.IsFlagOnly(row.name) {
			flagOnly[name] = true
		}
	}
	for heading, rows := range tables {
		slices.SortFunc(rows, func(a, b []string) int {
			byFlag := cmp.Or(strings.Compare(strings.Trim(a[0], "`"), strings.Trim(b[0], "`")), slices.Compare(a, b))
			if heading == "### Single commands" {
				return cmp.Or(strings.Compare(a[1], b[1]), byFlag)
			}
			return byFlag
		})
		p.write(heading, rows)
	}
	const onlyTyped = "- **Only on the command line:** "
	p.lines[p.find(onlyTyped)] = onlyTyped + strings.Join(slices.Sorted(maps.Keys(flagOnly)), ", ") + "."
}

func (p *referencePage) checkSecrets() {
	rows := p.rows("### Secrets")
	for _, name := range append(cli.SecretVariables(), cli.ConfigVariable) {
		if !slices.ContainsFunc(rows, func(row []string) bool { return row[0] == backquoted(name) }) {
			p.t.Errorf("docs/reference.md does not explain %s", name)
		}
	}
}
