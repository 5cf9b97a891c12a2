package cli

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const (
	// originAnnotation holds the variable or the line of the configuration file from which a flag
	// has its value.
	originAnnotation = "fastqueue_origin"
	// noSettingAnnotation marks a flag that ignores the setting with its name, which is for another command.
	noSettingAnnotation = "fastqueue_no_setting"
	sharedAnnotation    = "fastqueue_shared_setting"
	ConfigFlag          = "config"
)

// IsFlagOnly reports whether only the command line sets a flag. Such flags confirm, create, delete
// or run something, name a single message, set or time, or hold a secret.
func IsFlagOnly(name string) bool {
	switch name {
	case "yes", "at", "can", "cancel", "create", "delete", "exec", "file", "if-empty", "key", "post", "prune", "redo", "result", "set", "token",
		"force", "keep-signals", "redo-call", "before-commit", "if-version":
		return true
	}
	return false
}

// Configuration holds the settings of the environment and the configuration file.
type Configuration struct {
	Path   string                      // of the file that was read; empty when there is none
	file   map[string]fileSetting      // by flag name
	Lookup func(string) (string, bool) // of the environment

	warnings []string
}

// Warn adds a warning, once.
func (c *Configuration) Warn(format string, args ...any) {
	if warning := fmt.Sprintf(format, args...); !slices.Contains(c.warnings, warning) {
		c.warnings = append(c.warnings, warning)
	}
}

func (c *Configuration) PrintWarnings(cmd *cobra.Command) {
	for _, warning := range c.warnings {
		cmd.PrintErrln("fastqueue: " + warning)
	}
}

// Configure sets the flags of a command that are not on the command line from the environment and
// the configuration file.
func Configure(cmd *cobra.Command, _ []string) error {
	if !HasSettings(cmd) {
		return nil
	}
	c, err := LoadConfiguration(cmd)
	if err != nil {
		return Usage(err)
	}
	c.warnings = UnknownVariables(os.Environ(), SettingNames(cmd.Root()))
	defer c.PrintWarnings(cmd)
	c.warnOfRepeats(cmd)
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if IsSetting(f) && IsChange(cmd, f) && !f.Changed && os.Getenv(VariableName(f.Name)) != "" {
			c.Warn("the variable %s has no effect here: this command changes only what its flags say", VariableName(f.Name))
		}
	})
	return Usage(c.Resolve(cmd))
}

// IsChange reports whether a flag changes something that exists already. Settings do not apply to it,
// because they are meant for new queues, schedules, keys and tasks.
func IsChange(cmd *cobra.Command, f *pflag.Flag) bool {
	if cmd.Name() != "update" && cmd.Name() != "resume" {
		return false
	}
	var common pflag.FlagSet
	new(Connection).AddFlags(&common)
	new(Output).AddFlags(&common)
	return common.Lookup(f.Name) == nil
}

// HasSettings reports whether a command uses the configuration. Help and completion must work even
// if it is wrong.
func HasSettings(cmd *cobra.Command) bool {
	if cmd.HasSubCommands() {
		return false
	}
	for c := cmd; c.HasParent(); c = c.Parent() {
		switch c.Name() {
		case "help", "completion", "version", cobra.ShellCompRequestCmd, cobra.ShellCompNoDescRequestCmd:
			return false
		}
	}
	return true
}

// LoadConfiguration reads the file, if there is one.
func LoadConfiguration(cmd *cobra.Command) (*Configuration, error) {
	named, err := cmd.Flags().GetString(ConfigFlag)
	if err != nil {
		return nil, fmt.Errorf("configuration: %w", err)
	}
	known := slices.Collect(maps.Keys(SettingNames(cmd.Root())))
	return Stoppable(cmd.Context(), func() (c *Configuration, err error) {
		c = &Configuration{Lookup: os.LookupEnv}
		c.Path, c.file, err = readConfigFile(named, known)
		return c, err
	})
}

// Resolve sets the flags of a command that are not on the command line. The environment takes
// precedence over the file.
func (c *Configuration) Resolve(cmd *cobra.Command) error {
	var err error
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if err == nil && IsSetting(f) && !f.Changed && !IsChange(cmd, f) {
			err = c.set(f)
		}
	})
	if err != nil {
		return err
	}
	return cmp.Or(c.completePaths(cmd.Flags()), completeURLs(cmd.Flags()))
}

// set sets one flag from the environment or the file. An empty variable has no effect.
func (c *Configuration) set(f *pflag.Flag) error {
	variable := VariableName(f.Name)
	if value, ok := c.Lookup(variable); ok && strings.Trim(value, "\r\n") != "" && !isServicePort(variable, value) {
		return setFlag(f, variable, []string{value}, false)
	}
	if s, ok := c.file[f.Name]; ok {
		return setFlag(f, fmt.Sprintf("%s:%d", c.Path, s.line), s.values, s.list)
	}
	return nil
}

// setFlag sets a flag and records the origin of its value.
func setFlag(f *pflag.Flag, origin string, values []string, list bool) error {
	target, repeatable := f.Value.(pflag.SliceValue)
	var err error
	switch {
	case repeatable && list:
		err = target.Replace(values)
	case repeatable:
		err = target.Replace(splitList(values[0]))
	case list:
		return fmt.Errorf("%s: %s takes one value, not a list", origin, f.Name)
	case f.Name == "body" || f.Name == "text" || isPath(f): // a line end can belong to them
		err = f.Value.Set(values[0])
	default:
		err = f.Value.Set(strings.TrimRight(values[0], "\r\n"))
	}
	if err != nil && f.Annotations[sharedAnnotation] != nil {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s: %q is not a valid value of --%s (%s): %w", origin, strings.Join(values, ","), f.Name, f.Usage, err)
	}
	f.Changed = true
	if f.Annotations == nil {
		f.Annotations = map[string][]string{}
	}
	f.Annotations[originAnnotation] = []string{origin}
	return nil
}

func splitList(s string) []string {
	parts := strings.Split(s, ",")
	for i := range parts {
		parts[i] = strings.TrimSpace(parts[i])
	}
	return parts
}

// IsSetting reports whether the environment and the file can set a flag.
func IsSetting(f *pflag.Flag) bool {
	switch f.Name {
	case "help", "version", ConfigFlag:
		return false
	}
	return !f.Hidden && !IsFlagOnly(f.Name) && f.Annotations[noSettingAnnotation] == nil
}

// IgnoreSetting makes a flag ignore the setting with its name, which is for another command.
func IgnoreSetting(f *pflag.FlagSet, name string) {
	f.Lookup(name).Annotations = map[string][]string{noSettingAnnotation: {"true"}}
}

// ShareSetting makes a flag ignore the values of its setting that only another command can read.
func ShareSetting(f *pflag.FlagSet, name string) {
	f.Lookup(name).Annotations = map[string][]string{sharedAnnotation: {"true"}}
}

// Origin returns where the value of a flag comes from.
func Origin(f *pflag.Flag) string {
	switch o := f.Annotations[originAnnotation]; {
	case len(o) > 0:
		return o[0]
	case f.Changed:
		return "command line"
	}
	return "default"
}

// IsTyped reports whether a flag was given on the command line.
func IsTyped(f *pflag.Flag) bool { return f.Changed && f.Annotations[originAnnotation] == nil }

// SettingNames returns the names of the settings of all commands.
func SettingNames(root *cobra.Command) map[string]bool {
	names := map[string]bool{}
	for _, cmd := range AllCommands(root) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if IsSetting(f) && HasSettings(cmd) {
				names[f.Name] = true
			}
		})
	}
	return names
}

// AllCommands returns a command and all commands below it.
func AllCommands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		all = append(all, AllCommands(sub)...)
	}
	return all
}

// flagWord finds the flags in an error message.
var flagWord = regexp.MustCompile(`--([a-z][a-z0-9-]*)`)

// WithOrigins adds the origin of a flag to an error about it, if the user did not type the flag.
func WithOrigins(cmd *cobra.Command, err error) error {
	if err == nil || cmd == nil {
		return err
	}
	told := map[string]bool{}
	text := err.Error()
	for _, word := range flagWord.FindAllStringSubmatch(text, -1) {
		f := cmd.Flags().Lookup(word[1])
		if f == nil || told[f.Name] || f.Annotations[originAnnotation] == nil || strings.Contains(text, Origin(f)) {
			continue
		}
		told[f.Name] = true
		err = fmt.Errorf("%w (--%s comes from %s)", err, f.Name, Origin(f))
	}
	return err
}
