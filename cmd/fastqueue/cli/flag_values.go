package cli

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/internal/input"
)

// ParsedValue is a number, duration or switch of pflag that reads its text with package input.
type ParsedValue struct {
	pflag.Value
	parse func(text string) (any, error) // pflag reads the printed result
}

// Set implements pflag.Value.
func (v ParsedValue) Set(text string) error {
	value, err := v.parse(text)
	if err != nil {
		return err
	}
	return v.Value.Set(fmt.Sprint(value))
}

// UseParsers makes the flags of a command read their values like all others, except for values with the method ParsesItself.
func UseParsers(c *cobra.Command) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if _, own := f.Value.(interface{ ParsesItself() }); own {
			return
		}
		if parse := parserOf(f); parse != nil {
			f.Value = ParsedValue{f.Value, parse}
		}
	})
}

func parserOf(f *pflag.Flag) func(string) (any, error) {
	switch kind := f.Value.Type(); {
	case kind == "int" && f.Name == "size":
		return func(text string) (any, error) { return input.Size(text) }
	case kind == "int", kind == "int64":
		return func(text string) (any, error) { return input.Whole(text) }
	case kind == "uint64":
		return parseCount
	case kind == "float64":
		return parseNumber
	case kind == "duration":
		return func(text string) (any, error) { return input.Duration(text) }
	case kind == "bool":
		return func(text string) (any, error) { return input.Switch(text) }
	}
	return nil
}

func parseCount(text string) (any, error) {
	n, err := input.Whole(text)
	if n < 0 {
		err = errors.New("use a whole number that is not negative")
	}
	return n, err
}

func parseNumber(text string) (any, error) {
	if n, err := input.Whole(text); err == nil {
		return n, nil
	}
	n, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	if err != nil {
		err = errors.New("use a number")
	}
	return n, err
}

// isPath reports whether the value of a flag is a file or a directory.
func isPath(f *pflag.Flag) bool {
	switch f.Name {
	case "backup-to", "cpu-profile", "tls-cert", "tls-key", "tls-client-ca", "kubernetes-credentials":
		return true
	}
	return f.Value.Type() == "string" && (strings.HasSuffix(f.Name, "-file") || strings.HasSuffix(f.Name, "-dir"))
}

// completePaths replaces the paths in flags by those that the user means. If a path exists as it is
// written, it stays, because earlier releases have stored data there.
func (c *Configuration) completePaths(flags *pflag.FlagSet) (err error) {
	flags.VisitAll(func(f *pflag.Flag) {
		if err != nil || !isPath(f) {
			return
		}
		written := f.Value.String()
		meant, homeErr := ExpandHome(strings.TrimRight(written, "\r\n"))
		if variable := VariableName(f.Name); Origin(f) == variable && !FileExists(written) {
			if err = checkPathOfVariable(variable, meant); err != nil {
				return
			}
		}
		switch {
		case meant == written:
		case FileExists(written):
			c.Warn("--%s uses %q, because that exists with exactly this name: to use %s, stop and move it there", f.Name, written, meant)
		case homeErr != nil:
			err = fmt.Errorf("--%s: %w", f.Name, homeErr)
		default:
			err = f.Value.Set(meant)
		}
	})
	return err
}

// strayText matches what a shell would remove or replace in a line such as DIR="/data" # comment. Docker's
// --env-file keeps all of it, and systemd keeps the comment.
var strayText = regexp.MustCompile(`^["'#\s]|\$[\w{(]|\s#|\s$`)

// checkPathOfVariable refuses a path with stray text, unless a file has exactly that name. A node
// would otherwise begin a new, empty cluster beside its data.
func checkPathOfVariable(variable, path string) error {
	if !strayText.MatchString(path) || FileExists(path) {
		return nil
	}
	return fmt.Errorf("%s is the path %#q, which does not exist: remove the quotes, the comment or the outer spaces "+
		"from the variable, replace $NAME by its value, or create the path if they belong to its name", variable, path)
}

// ExpandHome replaces ~ at the start of a path. A shell does not do that in --flag=~/x, between
// quotes or in a file.
func ExpandHome(path string) (string, error) {
	if path != "~" && !strings.HasPrefix(path, "~/") {
		return path, nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "$HOME" + path[1:], fmt.Errorf("%s begins with ~, but %w: give the whole path", path, err)
	}
	return home + path[1:], nil
}

func FileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// MaxFlag is the flag --max of a list that can be very long.
type MaxFlag int

// Add defines the flag for a list of items, such as "jobs".
func (m *MaxFlag) Add(f *pflag.FlagSet, items string) {
	f.IntVar((*int)(m), "max", 100, "largest number of "+items+" to list")
	IgnoreSetting(f, "max") // FASTQUEUE_MAX is for receive and peek
}

// Check returns an error unless the value is positive.
func (m MaxFlag) Check() error {
	if m < 1 {
		return fmt.Errorf("--max %d: use 1 or more", m)
	}
	return nil
}

// droppedAnnotation lists the values that a later value of the same flag has replaced.
const droppedAnnotation = "fastqueue-dropped"

// LastValue is the value of a flag that users may expect to add up, but of which only the last one counts.
type LastValue struct {
	pflag.Value
	flag *pflag.Flag
}

// WarnOfRepeats makes a command warn if a flag is given with several values. It only warns,
// because scripts may override a flag.
func WarnOfRepeats(f *pflag.FlagSet, name string) {
	flag := f.Lookup(name)
	flag.Value = LastValue{flag.Value, flag}
}

// Set implements pflag.Value.
func (v LastValue) Set(text string) error {
	earlier := v.String()
	if err := v.Value.Set(text); err != nil || !v.flag.Changed || v.String() == earlier {
		return err
	}
	if v.flag.Annotations == nil {
		v.flag.Annotations = map[string][]string{}
	}
	v.flag.Annotations[droppedAnnotation] = append(v.flag.Annotations[droppedAnnotation], earlier)
	return nil
}

func (c *Configuration) warnOfRepeats(cmd *cobra.Command) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		for _, value := range f.Annotations[droppedAnnotation] {
			c.Warn("--%s %q has no effect, because only the last --%[1]s counts", f.Name, value)
		}
	})
}
