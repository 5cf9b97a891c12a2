package main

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
	configFlag          = "config"
)

// isFlagOnly reports whether only the command line sets a flag. Such flags confirm, create, delete
// or run something, name a single message, set or time, or hold a secret.
func isFlagOnly(name string) bool {
	switch name {
	case "yes", "at", "can", "cancel", "create", "delete", "exec", "file", "if-empty", "key", "post", "prune", "result", "set", "token":
		return true
	}
	return false
}

// configuration holds the settings of the environment and the configuration file.
type configuration struct {
	path   string                      // of the file that was read; empty when there is none
	file   map[string]fileSetting      // by flag name
	lookup func(string) (string, bool) // of the environment

	warnings []string
}

// warn adds a warning, once.
func (c *configuration) warn(format string, args ...any) {
	if warning := fmt.Sprintf(format, args...); !slices.Contains(c.warnings, warning) {
		c.warnings = append(c.warnings, warning)
	}
}

func (c *configuration) printWarnings(cmd *cobra.Command) {
	for _, warning := range c.warnings {
		cmd.PrintErrln("fastqueue: " + warning)
	}
}

// configure sets the flags of a command that are not on the command line from the environment and
// the configuration file.
func configure(cmd *cobra.Command, _ []string) error {
	if !hasSettings(cmd) {
		return nil
	}
	c, err := loadConfiguration(cmd)
	if err != nil {
		return usage(err)
	}
	c.warnings = unknownVariables(os.Environ(), settingNames(cmd.Root()))
	defer c.printWarnings(cmd)
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if isSetting(f) && isChange(cmd, f) && !f.Changed && os.Getenv(variableName(f.Name)) != "" {
			c.warn("the variable %s has no effect here: this command changes only what its flags say", variableName(f.Name))
		}
	})
	return usage(c.resolve(cmd))
}

// isChange reports whether a flag changes something that exists already. Settings do not apply to it,
// because they are meant for new queues, schedules, keys and tasks.
func isChange(cmd *cobra.Command, f *pflag.Flag) bool {
	if cmd.Name() != "update" && cmd.Name() != "resume" {
		return false
	}
	var common pflag.FlagSet
	new(connection).addFlags(&common)
	new(output).addFlags(&common)
	return common.Lookup(f.Name) == nil
}

// hasSettings reports whether a command uses the configuration. Help and completion must work even
// if it is wrong.
func hasSettings(cmd *cobra.Command) bool {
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

// loadConfiguration reads the file, if there is one.
func loadConfiguration(cmd *cobra.Command) (*configuration, error) {
	named, err := cmd.Flags().GetString(configFlag)
	if err != nil {
		return nil, fmt.Errorf("configuration: %w", err)
	}
	c := &configuration{lookup: os.LookupEnv}
	c.path, c.file, err = readConfigFile(named, slices.Collect(maps.Keys(settingNames(cmd.Root()))))
	return c, err
}

// resolve sets the flags of a command that are not on the command line. The environment takes
// precedence over the file.
func (c *configuration) resolve(cmd *cobra.Command) error {
	var err error
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if err == nil && (isSetting(f) || isDeprecatedSetting(f.Name)) && !f.Changed && !isChange(cmd, f) {
			err = c.set(f)
		}
	})
	if err != nil {
		return err
	}
	return cmp.Or(c.completePaths(cmd.Flags()), completeURLs(cmd.Flags()))
}

// set sets one flag from the environment or the file. An empty variable has no effect.
func (c *configuration) set(f *pflag.Flag) error {
	variable := variableName(f.Name)
	if value, ok := c.lookup(variable); ok && strings.Trim(value, "\r\n") != "" && !isServicePort(variable, value) {
		return setFlag(f, variable, []string{value}, false)
	}
	if s, ok := c.file[f.Name]; ok {
		return setFlag(f, fmt.Sprintf("%s:%d", c.path, s.line), s.values, s.list)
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

// isSetting reports whether the environment and the file can set a flag.
func isSetting(f *pflag.Flag) bool {
	switch f.Name {
	case "help", "version", configFlag:
		return false
	}
	if f.Name == "wait" && f.Value.Type() == "bool" { // FASTQUEUE_WAIT is how long "fastqueue receive" waits
		return false
	}
	return !f.Hidden && !isFlagOnly(f.Name) && f.Annotations[noSettingAnnotation] == nil
}

// ignoreSetting makes a flag ignore the setting with its name, which is for another command.
func ignoreSetting(f *pflag.FlagSet, name string) {
	f.Lookup(name).Annotations = map[string][]string{noSettingAnnotation: {"true"}}
}

// origin returns where the value of a flag comes from.
func origin(f *pflag.Flag) string {
	switch o := f.Annotations[originAnnotation]; {
	case len(o) > 0:
		return o[0]
	case f.Changed:
		return "command line"
	}
	return "default"
}

// isTyped reports whether a flag was given on the command line.
func isTyped(f *pflag.Flag) bool { return f.Changed && f.Annotations[originAnnotation] == nil }

// settingNames returns the names of the settings of all commands.
func settingNames(root *cobra.Command) map[string]bool {
	names := map[string]bool{}
	for _, cmd := range allCommands(root) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if isSetting(f) && hasSettings(cmd) {
				names[f.Name] = true
			}
		})
	}
	return names
}

// allCommands returns a command and all commands below it.
func allCommands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		all = append(all, allCommands(sub)...)
	}
	return all
}

// flagWord finds the flags in an error message.
var flagWord = regexp.MustCompile(`--([a-z][a-z0-9-]*)`)

// withOrigins adds the origin of a flag to an error about it, if the user did not type the flag.
func withOrigins(cmd *cobra.Command, err error) error {
	if err == nil || cmd == nil {
		return err
	}
	told := map[string]bool{}
	text := err.Error()
	for _, word := range flagWord.FindAllStringSubmatch(text, -1) {
		f := cmd.Flags().Lookup(word[1])
		if f == nil || told[f.Name] || f.Annotations[originAnnotation] == nil || strings.Contains(text, origin(f)) {
			continue
		}
		told[f.Name] = true
		err = fmt.Errorf("%w (--%s comes from %s)", err, f.Name, origin(f))
	}
	return err
}

const (
	variablePrefix = "FASTQUEUE_"
	configVariable = variablePrefix + "CONFIG"
)

// variableName returns the environment variable of a flag.
func variableName(flag string) string {
	return variablePrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// flagOf returns the flag of an environment variable.
func flagOf(variable string) string {
	return strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(variable, variablePrefix), "_", "-"))
}

// secretVariables returns the variables without a flag. Flags are visible in the process list.
func secretVariables() []string {
	return []string{joinTokenVariable, adminVariable, passwordVariable, newPasswordVariable, apiKeyVariable, tokenVariable, webhookSecretVariable}
}

// unknownVariables warns of variables that have no effect: misspelled ones, and those of flags that
// only the command line sets. They are no errors, because Kubernetes sets variables such as
// FASTQUEUE_SERVICE_HOST for a service with the name fastqueue.
func unknownVariables(environment []string, settings map[string]bool) []string {
	known := append(secretVariables(), configVariable)
	for name := range maps.Keys(settings) {
		known = append(known, variableName(name))
	}
	slices.Sort(known)
	var warnings []string
	for _, entry := range environment {
		name, _, _ := strings.Cut(entry, "=")
		if !strings.HasPrefix(name, variablePrefix) || slices.Contains(known, name) || isDeprecatedSetting(flagOf(name)) {
			continue
		}
		if flag := flagOf(name); isFlagOnly(flag) {
			warnings = append(warnings, fmt.Sprintf("the variable %s has no effect: --%s works only on the command line", name, flag))
			continue
		}
		if best, slips := nearest(name, known); slips <= maxSlips {
			warnings = append(warnings, fmt.Sprintf("the variable %s is not known and has no effect (did you mean %s?)", name, best))
		}
	}
	slices.Sort(warnings)
	return warnings
}

// isServicePort reports whether Kubernetes has set FASTQUEUE_PORT for a service named fastqueue.
// Its value is a URL.
func isServicePort(variable, value string) bool {
	return variable == variablePrefix+"PORT" && strings.Contains(value, "://")
}
