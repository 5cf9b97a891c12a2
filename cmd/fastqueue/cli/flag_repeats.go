package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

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
