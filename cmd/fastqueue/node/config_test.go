package node

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// probe is a program with flags of each kind. It records their values.
func probe(t *testing.T) (root *cobra.Command, got *Options) {
	t.Helper()
	got = &Options{}
	root = &cobra.Command{Use: "fastqueue", SilenceErrors: true, SilenceUsage: true, PersistentPreRunE: cli.Configure}
	root.PersistentFlags().String(cli.ConfigFlag, "", "")
	verb := &cobra.Command{Use: "probe", RunE: func(*cobra.Command, []string) error { return nil }}
	got.AddFlags(verb.Flags())
	verb.Flags().String("token", "", "")
	root.AddCommand(verb)
	fixture.WithoutCredentials(t)
	return root, got
}

func TestPrecedence(t *testing.T) {
	const file = "drain-time: 3s\npeers: [f1:1, f2:2]\nlog-level: warn\nnode-name: 007\n"
	tests := []struct {
		name        string
		environment map[string]string
		args        []string
		want        func(o *Options) bool
		origins     map[string]string
	}{
		{name: "defaults", want: func(o *Options) bool { return o.drainTime.String() == "5s" && len(o.peers) == 0 },
			origins: map[string]string{"drain-time": "default"}},
		{name: "file over default", args: []string{"--config", "FILE"},
			want: func(o *Options) bool {
				return o.drainTime.String() == "3s" && slices.Equal(o.peers, []string{"f1:1", "f2:2"}) && o.nodeName == "007"
			},
			origins: map[string]string{"drain-time": "FILE:1", "peers": "FILE:2", "log-format": "default"}},
		{name: "file named by the environment", environment: map[string]string{"FASTQUEUE_CONFIG": "FILE"},
			want: func(o *Options) bool { return o.drainTime.String() == "3s" }},
		{name: "environment over file", args: []string{"--config", "FILE"},
			environment: map[string]string{"FASTQUEUE_DRAIN_TIME": "4s", "FASTQUEUE_PEERS": "e1:1, e2:2"},
			want: func(o *Options) bool {
				return o.drainTime.String() == "4s" && slices.Equal(o.peers, []string{"e1:1", "e2:2"}) && o.logLevel == "warn"
			},
			origins: map[string]string{"drain-time": "FASTQUEUE_DRAIN_TIME", "log-level": "FILE:3"}},
		{name: "flag over all", args: []string{"--config", "FILE", "--drain-time", "6s", "--peers", "c1:1"},
			environment: map[string]string{"FASTQUEUE_DRAIN_TIME": "4s", "FASTQUEUE_PEERS": "e1:1"},
			want: func(o *Options) bool {
				return o.drainTime.String() == "6s" && slices.Equal(o.peers, []string{"c1:1"})
			},
			origins: map[string]string{"drain-time": "command line", "peers": "command line"}},
		{name: "an empty variable is absent", args: []string{"--config", "FILE"}, environment: map[string]string{"FASTQUEUE_DRAIN_TIME": ""},
			want: func(o *Options) bool { return o.drainTime.String() == "3s" }},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			root, got := probe(t)
			path := fixture.WriteConfig(t, file)
			name := func(s string) string { return strings.ReplaceAll(s, "FILE", path) }
			for variable, value := range tc.environment {
				t.Setenv(variable, name(value))
			}
			args := []string{"probe"}
			for _, a := range tc.args {
				args = append(args, name(a))
			}
			root.SetArgs(args)
			cmd, err := root.ExecuteC()
			if err != nil || !tc.want(got) {
				t.Errorf("got %+v, %v", got, err)
			}
			for flag, want := range tc.origins {
				if o := cli.Origin(cmd.Flags().Lookup(flag)); o != name(want) {
					t.Errorf("--%s comes from %q, want %q", flag, o, name(want))
				}
			}
		})
	}
}

func TestConfigurationFileOfTheUser(t *testing.T) {
	root, got := probe(t)
	configDir, err := os.UserConfigDir()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(configDir, "fastqueue")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "config.yaml"), []byte("log-level: trace"), 0o600); err != nil {
		t.Fatal(err)
	}
	root.SetArgs([]string{"probe"})
	if err := root.Execute(); err != nil || got.logLevel != "trace" {
		t.Errorf("log level %q, %v; want trace", got.logLevel, err)
	}
}

func TestInvalidConfigurationFiles(t *testing.T) {
	tests := []struct {
		name, file, variable, value string
		says                        []string
	}{
		{name: "unknown key", file: "log-level: info\n\npers: [a:1]\n", says: []string{"config.yaml:3", `"pers"`, `"peers"`}},
		{name: "a secret", file: "token: abc\n", says: []string{"config.yaml:1", "--token", "command line"}},
		{name: "a confirmation", file: "\nyes: true\n", says: []string{"config.yaml:2", "--yes", "command line"}},
		{name: "bad value", file: "drain-time: soon\n", says: []string{"config.yaml:1", "drain-time", "soon"}},
		{name: "list for one value", file: "drain-time: [1s]\n", says: []string{"config.yaml:1", "drain-time", "one value"}},
		{name: "a map", file: "peers:\n  a: b\n", says: []string{"config.yaml:1", "peers"}},
		{name: "no value", file: "peers:\n", says: []string{"config.yaml:1", "peers"}},
		{name: "twice", file: "log-level: info\nlog-level: warn\n", says: []string{"config.yaml", "log-level"}},
		{name: "not YAML", file: "a: [\n", says: []string{"config.yaml", "not YAML"}},
		{name: "copied from a web page", file: "node-name: a\nlog-level:\u00a0info\n", says: []string{"config.yaml:2", "no-break space"}},
		{name: "not settings", file: "just words\n", says: []string{"config.yaml:1", "name: value"}},
		{name: "two documents", file: "log-level: info\n---\nlog-level: warn\n", says: []string{"several YAML documents"}},
		{name: "bad variable", variable: "FASTQUEUE_DRAIN_TIME", value: "soon", says: []string{"FASTQUEUE_DRAIN_TIME", "soon", "--drain-time"}},
		{name: "no such file", variable: "FASTQUEUE_CONFIG", value: "/nowhere/config.yaml", says: []string{"/nowhere/config.yaml", "--config"}},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			root, _ := probe(t)
			if tc.variable != "" {
				t.Setenv(tc.variable, tc.value)
			}
			args := []string{"probe"}
			if tc.file != "" {
				args = append(args, "--config", fixture.WriteConfig(t, tc.file))
			}
			root.SetArgs(args)
			err := root.Execute()
			if cli.ExitCode(err) != cli.ExitUsage {
				t.Fatalf("error %v with exit code %d, want %d", err, cli.ExitCode(err), cli.ExitUsage)
			}
			for _, word := range tc.says {
				if !strings.Contains(err.Error(), word) {
					t.Errorf("%q does not say %q", err, word)
				}
			}
		})
	}
}

func TestValidConfigurationFiles(t *testing.T) {
	for _, text := range []string{"", "# nothing\n", "---\n", "---\n# nothing\n---\n", "log-level: \"info\"\n", "{log-level: info}\n"} {
		root, _ := probe(t)
		root.SetArgs([]string{"probe", "--config", fixture.WriteConfig(t, text)})
		if err := root.Execute(); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
}
