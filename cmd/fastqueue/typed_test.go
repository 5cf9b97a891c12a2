package main

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// typed runs a command line, and returns its standard output and standard error.
func typed(t *testing.T, stdin string, args ...string) (stdout, stderr string, err error) {
	var out, errOut strings.Builder
	root := newRootCommand()
	root.SetArgs(args)
	root.SetIn(strings.NewReader(stdin))
	root.SetOut(&out)
	root.SetErr(&errOut)
	err = root.ExecuteContext(t.Context())
	return out.String(), errOut.String(), err
}

// wantError checks the exit code of an error and some of its words.
func wantError(t *testing.T, err error, code int, says string) {
	t.Helper()
	if cli.ExitCode(err) != code || !strings.Contains(err.Error(), says) {
		t.Errorf("error %v with code %d; want %d and %q", err, cli.ExitCode(err), code, says)
	}
}

// settingsOfServe returns what "config show serve" prints for a configuration file.
func settingsOfServe(t *testing.T, file string) (values map[string]string, stderr string, err error) {
	out, stderr, err := typed(t, "", "config", "show", "serve", "-o", "json", "--config", fixture.WriteConfig(t, file))
	if err != nil {
		return nil, stderr, err
	}
	var shown shownSettings
	must(t, json.Unmarshal([]byte(out), &shown))
	values = map[string]string{}
	for _, s := range shown.Settings {
		values[s.Name] = s.Value
	}
	return values, stderr, nil
}

// A flag of another type, such as Int32Var, would read 010 as 8.
func TestEveryFlagUsesOurParsers(t *testing.T) {
	for _, c := range cli.AllCommands(newRootCommand()) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			switch f.Value.(type) {
			case cli.ParsedValue, *cli.SecondsFlag, interface{ ParsesItself() }, *cli.DataSize:
			default:
				if !strings.HasPrefix(f.Value.Type(), "string") {
					t.Errorf("--%s of %s has the type %s", f.Name, c.CommandPath(), f.Value.Type())
				}
			}
		})
	}
}

func TestConfigShowAgreesWithServe(t *testing.T) {
	fixture.WithoutCredentials(t)
	for line, says := range map[string]string{
		"disk-reserve: lots": "--disk-reserve", "heartbeat: 99ms": "100ms to 10s", "node-name: a/b": "--node-name", "http-addr: 9080": "HOST:PORT",
		"cluster-addr: 127.0.0.1:99999": "HOST:PORT", "trusted-proxies: lb": "--trusted-proxies", "backup-to: gs://b/p": "gs://", "node-name: K\xf6ln": "save it as UTF-8",
	} {
		_, _, err := settingsOfServe(t, line)
		wantError(t, err, cli.ExitUsage, says)
		_, _, err = typed(t, "", "serve", "--data-dir", t.TempDir(), "--config", fixture.WriteConfig(t, line))
		wantError(t, err, cli.ExitUsage, says)
	}
	for line, says := range map[string]string{"disk-reserve: 10Gi": "", "disk-reserve: 10": "10% or 10GiB", "http-addr: 0.0.0.0:80": "--advertise-http"} {
		if _, stderr, err := settingsOfServe(t, line); err != nil || !strings.Contains(stderr, says) || says == "" && stderr != "" {
			t.Errorf("%s: warning %q, error %v; want %q", line, stderr, err, says)
		}
	}
}

// Releases up to 0.2 created a directory with the name ~, and a node must find its data there.
func TestDirectoryNamedTildeStaysInUse(t *testing.T) {
	fixture.WithoutCredentials(t)
	t.Chdir(t.TempDir())
	must(t, os.MkdirAll("~/fq", 0o700))
	values, stderr, err := settingsOfServe(t, "data-dir: ~/fq")
	if err != nil || values["data-dir"] != "~/fq" || strings.Count(stderr, "move it") != 1 {
		t.Errorf("--data-dir is %q, with the warning %q and the error %v", values["data-dir"], stderr, err)
	}
}

func TestHintsAtCommands(t *testing.T) {
	for line, says := range map[string]string{
		"login": `"fastqueue auth login"`, "status --url n1": `"fastqueue cluster status"`, "purge jobs --yes": `"fastqueue queue purge"`,
		"queue send jobs": `"fastqueue send"`, "enqueue": `"fastqueue send"`, "pause": `"fastqueue queue pause"`, "queue ls": `"fastqueue queue list"`,
	} {
		_, _, err := typed(t, "", strings.Fields(line)...)
		wantError(t, err, cli.ExitUsage, says)
	}
}

func TestSecretVariablesThatCannotWork(t *testing.T) {
	for _, tc := range []struct{ variable, value, says string }{
		{cli.APIKeyVariable, "fqk_a\nfqk_b", "2 lines"}, {cli.APIKeyVariable, "fqk_a\x7f", "character"}, {cli.TokenVariable, "Bearer t", "character"},
		{cli.PasswordVariable, "gr\xfcne Wiese", "save it as UTF-8"},
	} {
		fixture.WithoutCredentials(t)
		t.Setenv(tc.variable, tc.value)
		_, _, err := typed(t, "", "queue", "list", "--url", fixture.FreeAddress(t))
		wantError(t, err, cli.ExitUsage, tc.says)
	}
}
