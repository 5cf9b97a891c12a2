package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// flagRow is what the reference says of a flag. Commands with the same text share it.
type flagRow struct{ name, value, usage string }

func rowOfFlag(f *pflag.Flag) flagRow {
	return flagRow{f.Name, strings.Trim(f.DefValue, "[]"), f.Usage}
}

// commandsByFlag returns the flags that help shows, with the commands that have them.
func commandsByFlag(root *cobra.Command) map[flagRow][]string {
	all := map[flagRow][]string{}
	for _, c := range cli.AllCommands(root) {
		name := strings.TrimPrefix(c.CommandPath(), root.Name()+" ")
		c.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
			if cli.HasSettings(c) && !f.Hidden && f.Name != "help" {
				all[rowOfFlag(f)] = append(all[rowOfFlag(f)], name)
			}
		})
	}
	return all
}

// item leaves out a default that is zero, as help does.
func (r flagRow) item() string {
	if slices.Contains([]string{"", "0", "0s", "false"}, r.value) {
		return "- `--" + r.name + "`: " + r.usage
	}
	return "- `--" + r.name + "` (`" + r.value + "`): " + r.usage
}

func (p *referencePage) writeCommands() {
	var items []string
	for _, c := range newRootCommand().Commands() {
		var names []string
		for _, sub := range c.Commands() {
			if sub.IsAvailableCommand() {
				names = append(names, backquoted(sub.Name()))
			}
		}
		if c.IsAvailableCommand() {
			items = append(items, "- "+backquoted(c.Name())+strings.TrimSuffix(" ("+strings.Join(names, ", ")+")", " ()")+": "+c.Short)
		}
	}
	p.writeList("## Commands", sortedItems(items))
}

func (p *referencePage) writeFlags() {
	var ofClients pflag.FlagSet
	new(cli.Connection).AddFlags(&ofClients)
	new(cli.Output).AddFlags(&ofClients)
	var nodes, clients []string
	for row, commands := range commandsByFlag(newRootCommand()) {
		if f := ofClients.Lookup(row.name); f != nil && rowOfFlag(f) == row {
			clients = append(clients, row.item())
			continue
		}
		if slices.Contains(commands, "serve") && slices.Contains(commands, "join") {
			nodes = append(nodes, row.item())
		}
	}
	p.writeList("### Nodes", sortedItems(nodes))
	p.writeList("### Clients", sortedItems(clients))
}

// sortedItems sorts a list by the names of its flags, and adds the empty line that ends it.
func sortedItems(items []string) []string {
	slices.SortFunc(items, func(a, b string) int { return slices.Compare(strings.Split(a, "`"), strings.Split(b, "`")) })
	return append(items, "")
}

// writeList replaces what a section has after its first paragraph.
func (p *referencePage) writeList(heading string, lines []string) {
	from := p.find(heading) + 2
	from += slices.Index(p.lines[from:], "") + 1
	to := from + slices.IndexFunc(p.lines[from:], func(line string) bool { return strings.HasPrefix(line, "#") })
	p.lines = slices.Replace(p.lines, from, to, lines...)
}

func (p *referencePage) writeSecrets() {
	var rows [][]string
	for _, s := range cli.Secrets() {
		rows = append(rows, []string{backquoted(s.Variable), s.Meaning})
	}
	p.write("### Secrets", rows)
}

// TestHelpListsCommandLineFlagsAndSecrets: a flag must be in the list exactly if no setting reaches it.
func TestHelpListsCommandLineFlagsAndSecrets(t *testing.T) {
	root := newRootCommand()
	topic, _, err := root.Find([]string{"configuration"})
	if err != nil {
		t.Fatal(err)
	}
	_, list, _ := strings.Cut(topic.Long, "only on the command line:\n\n")
	list, _, _ = strings.Cut(list, "\n\n")
	listed := regexp.MustCompile(`(,|\n) +`).Split(strings.TrimSpace(list), -1)
	for _, c := range cli.AllCommands(root) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			ofCommand := strings.TrimPrefix(c.CommandPath(), "fastqueue ") + " --" + f.Name
			isListed := slices.Contains(listed, "--"+f.Name) || slices.Contains(listed, ofCommand)
			if cli.HasSettings(c) && !f.Hidden && f.Name != cli.ConfigFlag && isListed == cli.IsSetting(f) {
				t.Errorf("%s is a setting: %t, but help lists %q", ofCommand, isListed, listed)
			}
		})
	}
	for _, name := range cli.SecretVariables() {
		if !strings.Contains(topic.Long, "\n  "+name+" ") {
			t.Errorf("help does not explain %s", name)
		}
	}
}
