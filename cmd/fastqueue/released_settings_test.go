package main

import (
	"compress/gzip"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

// A flag reads the variable with its name. So a new flag of an old command would get the value
// that a user has set for another command.
func TestReleasedCommandsReadNoFurtherReleasedSetting(t *testing.T) {
	settings := recordedOfLatestRelease(t, "settings")
	for name, help := range recordedOfLatestRelease(t, "help") {
		cmd, _, err := newRootCommand().Find(strings.Fields(name))
		if err != nil || !cli.HasSettings(cmd) {
			continue // systemtest/compatibility reports lost commands
		}
		cmd.Flags().AddFlagSet(cmd.InheritedFlags())
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			_, isReleasedSetting := settings[f.Name]
			hadFlag := regexp.MustCompile(`(?m)^ +(-\w, )?--` + f.Name + `[ \[]`).MatchString(help)
			if isReleasedSetting && !hadFlag && cli.IsSetting(f) && !cli.IsChange(cmd, f) {
				t.Errorf("%s begins to read %s: call cli.IgnoreSetting", name, cli.VariableName(f.Name))
			}
		})
	}
}

func recordedOfLatestRelease(t *testing.T, name string) (values map[string]string) {
	const dir = "../../systemtest/compatibility/testdata/recorded"
	file, err := os.Open(filepath.Join(dir, release.Versions[release.Latest], name+".json.gz"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err == nil {
		err = json.NewDecoder(text).Decode(&values)
	}
	if err != nil || len(values) < 30 {
		t.Fatalf("%s has %d values: %v", file.Name(), len(values), err)
	}
	return values
}
