//go:build system

package compatibility

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

// choices are the values that the flags of the release accept. Its help names them only in sentences.
var choices = []string{
	"serve --log-store=wal --log-store=bolt --log-format=text --log-format=json --registration=open --registration=closed",
	"serve --log-level=trace --log-level=debug --log-level=info --log-level=warn --log-level=error",
	"dev --log-level=trace --log-level=debug --log-level=info --log-level=warn --log-level=error",
	"restore --log-store=wal --log-store=bolt",
	"relay --log-format=text --log-format=json",
	"bench --mode=send --mode=loop --mode=fill --stream=auto --stream=always --stream=never",
	"queue list --output=table --output=json",
	"peek --state=delayed --state=ready --state=leased --state=dead --state=any",
	"peek --state=done --state=cancelled --state=expired --state=finished",
	"find --state=open --state=finished --state=dead",
	"send --if-exists=ignore --if-exists=replace --if-exists=update --if-exists=once --if-exists=signal",
}

// Nothing here runs a command: each command line has --help.
func TestSystemQuickCommandsAndFlags(t *testing.T) {
	t.Parallel()
	today := newCLI(t, harness.Program(t))
	released := releasedCLI(t)
	lost := released.lostIn(today, nil)
	if len(released.pages) < 30 {
		t.Fatalf("found only %d commands", len(released.pages))
	}
	for _, line := range choices {
		args := append(strings.Fields(line), "--help")
		if out, err := command(t, today.program, args...).CombinedOutput(); err != nil {
			lost = append(lost, fmt.Sprintf("fastqueue %s: %s", line, out))
		}
	}
	reportLost(t, lost)
}

// cli asks a program for its commands.
type cli struct {
	t       *testing.T
	program string
	pages   map[string]helpPage
	// texts has the printed help of each command. With all texts, the program is not needed.
	texts map[string]string
}

func newCLI(t *testing.T, program string) *cli {
	return &cli{t, program, map[string]helpPage{}, map[string]string{}}
}

// releasedCLI answers from the recorded help of the release.
func releasedCLI(t *testing.T) *cli {
	released := newCLI(t, "")
	released.texts = recorded(t, "help", func() map[string]string {
		c := newCLI(t, release.Program(t, release.Latest))
		for _, line := range choices {
			output(t, "", c.program, append(strings.Fields(line), "--help")...)
		}
		equal(t, "lost commands", c.lostIn(c, nil), nil) // visits each command
		return c.texts
	})
	return released
}

// helpPage is the help of a command.
type helpPage struct {
	path     []string // of the command that responded, without "fastqueue"
	aliases  []string
	commands []string
	flags    map[string]bool // whether the flag, such as --url or -o, takes a value
}

var (
	usageLine   = regexp.MustCompile(`(?m)^Usage:\n  fastqueue((?: [a-z][a-z-]*)*)`)
	aliasLine   = regexp.MustCompile(`(?m)^Aliases:\n  (.*)`)
	commandList = regexp.MustCompile(`(?m)^(?:\w+ )?Commands[\w ]*:\n(?:  .*\n)+`)
	commandLine = regexp.MustCompile(`(?m)^  (\S+)`)
	flagLine    = regexp.MustCompile(`(?m)^  (?:(-\w), |    )(--[\w-]+)( \w+)?(\[=.*?\])?  `)
)

func (c *cli) help(path []string) helpPage {
	c.t.Helper()
	name := strings.Join(path, " ")
	if page, ok := c.pages[name]; ok {
		return page
	}
	if c.texts[name] == "" {
		c.texts[name] = output(c.t, "", c.program, append(slices.Clone(path), "--help")...)
	}
	text := c.texts[name]
	usage := usageLine.FindStringSubmatchIndex(text)
	if usage == nil {
		c.t.Fatalf("the help of %q has no usage:\n%s", name, text)
	}
	page := helpPage{path: strings.Fields(text[usage[2]:usage[3]]), flags: map[string]bool{}}
	text = text[usage[0]:]
	if found := aliasLine.FindStringSubmatch(text); found != nil {
		page.aliases = strings.Split(found[1], ", ")[1:]
	}
	for _, list := range commandList.FindAllString(text, -1) {
		for _, line := range commandLine.FindAllStringSubmatch(list, -1) {
			page.commands = append(page.commands, line[1])
		}
	}
	_, flags, _ := strings.Cut(text, "\nFlags:\n")
	for _, line := range flagLine.FindAllStringSubmatch(flags, -1) {
		page.flags[line[2]] = line[3] != "" && line[4] == ""
		if line[1] != "" {
			page.flags[line[1]] = page.flags[line[2]]
		}
	}
	if lines := len(regexp.MustCompile(`(?m)^ +(-\w, )?--\w`).FindAllString(flags, -1)); lines == 0 || lines > len(page.flags) {
		c.t.Fatalf("understood %d of the flags of %q:\n%s", len(page.flags), name, flags)
	}
	c.pages[name] = page
	return page
}

// has reports whether a command exists. For an unknown one, the program prints the help of its parent.
func (c *cli) has(path []string) bool {
	if len(path) == 1 && c.texts[path[0]] == "" && command(c.t, c.program, path[0], "--help").Run() != nil {
		return false
	}
	return len(c.help(path).path) == len(path)
}

// accepts reports whether a command has a flag, which may be hidden from its help.
func (c *cli) accepts(path []string, flag string, withValue bool) bool {
	if takesValue, listed := c.help(path).flags[flag]; listed {
		return takesValue == withValue
	}
	out, err := command(c.t, c.program, append(slices.Clone(path), "--help", flag)...).CombinedOutput()
	if withValue {
		return err != nil && strings.Contains(string(out), "flag needs an argument")
	}
	return err == nil
}

// lostIn returns what another program lacks of a command and its subcommands.
func (c *cli) lostIn(other *cli, path []string) (lost []string) {
	name := strings.Join(append([]string{"fastqueue"}, path...), " ")
	if !other.has(path) {
		return []string{"command " + name}
	}
	page := c.help(path)
	for _, alias := range page.aliases {
		if !other.has(append(slices.Clone(path[:len(path)-1]), alias)) {
			lost = append(lost, fmt.Sprintf("alias %s of %s", alias, name))
		}
	}
	for flag, withValue := range page.flags {
		if !other.accepts(path, flag, withValue) {
			lost = append(lost, fmt.Sprintf("flag %s of %s", flag, name))
		}
	}
	for _, sub := range page.commands {
		lost = append(lost, c.lostIn(other, append(slices.Clone(path), sub))...)
	}
	return lost
}

// A setting is a key of the configuration file, and a variable.
func TestSystemQuickSettings(t *testing.T) {
	t.Parallel()
	today := harness.Program(t)
	listed, topics := settingsOf(t, today), helpTopics(t, today)
	lost := recorded(t, "help-topics", func() facts {
		return helpTopics(t, release.Program(t, release.Latest))
	}).without(topics)
	for name, value := range releasedSettings(t) {
		if _, ok := listed[name]; ok {
			continue
		}
		file := filepath.Join(t.TempDir(), "config.yaml")
		must(t, os.WriteFile(file, fmt.Appendf(nil, "%s: %q\n", name, value), 0o600))
		if out, err := command(t, today, "config", "show", "--config", file).CombinedOutput(); err != nil {
			lost = append(lost, fmt.Sprintf("setting %s, %s", name, out))
		}
	}
	reportLost(t, lost)
}

func releasedSettings(t *testing.T) map[string]string {
	return recorded(t, "settings", func() map[string]string {
		return settingsOf(t, release.Program(t, release.Latest))
	})
}

// settingsOf returns the settings that a program shows, with their defaults.
func settingsOf(t *testing.T, program string) map[string]string {
	t.Helper()
	var shown struct {
		Settings []struct{ Name, Value string }
	}
	must(t, json.Unmarshal([]byte(output(t, "", program, "config", "show", "--output", "json")), &shown))
	defaults := map[string]string{}
	for _, s := range shown.Settings {
		defaults[s.Name] = s.Value
	}
	if len(defaults) < 30 {
		t.Fatalf("found only the settings %v", defaults)
	}
	return defaults
}

// helpTopics returns the variables without a flag, and the exit codes.
func helpTopics(t *testing.T, program string) facts {
	t.Helper()
	f := facts{}
	for _, line := range regexp.MustCompile(`(?m)^  (FASTQUEUE_\w+) `).FindAllStringSubmatch(output(t, "", program, "help", "configuration"), -1) {
		f.add("variable %s", line[1])
	}
	for _, line := range regexp.MustCompile(`(?m)^ +(\d+)  `).FindAllStringSubmatch(output(t, "", program, "help", "exit-codes"), -1) {
		f.add("exit code %s", line[1])
	}
	return f.requireSome(t, 15)
}
