package cli

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"
)

// release is the version number of a release. scripts/release.sh sets it with -ldflags "-X main.release=v1.2.3".
var release string

func NewVersionCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version of this program",
		Example: "  fastqueue version",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "fastqueue %s %s %s/%s\n", Version(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
			return err
		},
	}
}

// Version returns the version number of the release or of the module, and the commit if the binary was built in a checkout.
func Version() string {
	v, info := release, &debug.BuildInfo{}
	if read, ok := debug.ReadBuildInfo(); ok {
		info = read
	}
	if v == "" {
		v = cmp.Or(info.Main.Version, "unknown")
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			v += " " + s.Value
		}
	}
	return v
}
