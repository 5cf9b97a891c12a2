//go:build long

package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

func TestValuesMeanTheSameEverywhere(t *testing.T) {
	fixture.WithoutCredentials(t)
	for _, tc := range []struct{ name, text, want string }{
		{"backup-every", "1d12h", "36h0m0s"}, {"backup-every", "2w", "336h0m0s"}, {"drain-time", "30", "30s"}, {"drain-time", "600.0", "10m0s"},
		{"backup-keep", "010", "10"}, {"trailing-logs", "10,000", "10000"}, {"metrics-open", "yes", "true"}, {"segment-bytes", "256K", "256KiB"},
		{"snapshot-bytes", "10Gi", "10GiB"}, {"log-level", "Debug", "debug"}, {"data-dir", "~/fq", filepath.Join(os.Getenv("HOME"), "fq")},
	} {
		t.Run(tc.name+" "+tc.text, func(t *testing.T) {
			line := "# the shop\n" + tc.name + ": " + tc.text + "\n"
			for _, file := range []string{line, fixture.FromNotepad(line), fixture.FromPowerShell(line), "# Köln\n" + line} {
				if values, _, err := settingsOfServe(t, file); err != nil || values[tc.name] != tc.want {
					t.Errorf("the file %q gives %q, %v; want %s", file, values[tc.name], err, tc.want)
				}
			}
			serve, _, err := newRootCommand().Find([]string{"serve"})
			must(t, err)
			must(t, serve.ParseFlags([]string{"--" + tc.name + "=" + tc.text}))
			serve.SetContext(t.Context())
			if err := cli.Configure(serve, nil); err != nil || serve.Flag(tc.name).Value.String() != tc.want {
				t.Errorf("the flag gives %s, %v; want %s", serve.Flag(tc.name).Value, err, tc.want)
			}
			t.Setenv(cli.VariableName(tc.name), tc.text+"\r")
			if values, _, err := settingsOfServe(t, ""); err != nil || values[tc.name] != tc.want {
				t.Errorf("the variable gives %q, %v; want %s", values[tc.name], err, tc.want)
			}
		})
	}
}
