// Package version is the source of FastQueue's version number.
package version

import "runtime/debug"

// Number is the version of the program, the libraries, the packages, the image and the Helm chart. A prerelease ends
// with -alpha.N, -beta.N or -rc.N. After a change, run "scripts/version.sh --write".
const Number = "0.4.0"

// Program returns the version as the program reports it: "v" and Number, and then a space and the commit if Go has
// recorded one. Releases and "go run" have none.
func Program() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				return "v" + Number + " " + s.Value
			}
		}
	}
	return "v" + Number
}
