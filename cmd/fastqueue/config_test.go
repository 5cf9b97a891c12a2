package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/dev"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/job"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/node"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/worker"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

func TestUnknownVariables(t *testing.T) {
	settings := cli.SettingNames(newRootCommand())
	environment := []string{"FASTQUEUE_PERS=a", "FASTQUEUE_YES=true", "FASTQUEUE_TOKEN=x", "FASTQUEUE_PEERS=a", "FASTQUEUE_JOIN_TOKN=x", "FASTQUEUE_CONFIG=x", "PATH=/bin",
		// what Kubernetes sets for a service named fastqueue
		"FASTQUEUE_SERVICE_HOST=10.0.0.1", "FASTQUEUE_SERVICE_PORT=9080", "FASTQUEUE_SERVICE_PORT_HTTP=9080",
		"FASTQUEUE_PORT=tcp://10.0.0.1:9080", "FASTQUEUE_PORT_9080_TCP=tcp://10.0.0.1:9080",
		"FASTQUEUE_PORT_9080_TCP_PROTO=tcp", "FASTQUEUE_PORT_9080_TCP_PORT=9080", "FASTQUEUE_PORT_9080_TCP_ADDR=10.0.0.1"}
	got := cli.UnknownVariables(environment, settings)
	if len(got) != 3 || !strings.Contains(got[0], "FASTQUEUE_JOIN_TOKEN?") || !strings.Contains(got[1], "FASTQUEUE_PEERS?") || !strings.Contains(got[2], "--yes") {
		t.Errorf("warnings %q, want one for each misspelt variable and one for the confirmation", got)
	}
}

// TestFlagsThatWorkOnlyOnTheCommandLine sets a variable for each flag that confirms, deletes or
// runs something.
func TestFlagsThatWorkOnlyOnTheCommandLine(t *testing.T) {
	for flag, cmd := range map[string]*cobra.Command{
		"yes": command(t, "queue purge"), "delete": worker.NewReceiveCommand(), "exec": worker.NewReceiveCommand(),
		"key": job.NewDeleteCommand(), "token": node.NewJoinCommand(),
	} {
		c := cli.Configuration{Lookup: func(name string) (string, bool) { return "true", name == cli.VariableName(flag) }}
		if err := c.Resolve(cmd); err != nil || cmd.Flags().Lookup(flag).Changed {
			t.Errorf("%s sets --%s of %s: %v", cli.VariableName(flag), flag, cmd.Name(), err)
		}
	}
}

// A variable for one command must not break another that has got a flag with the same name later.
func TestSettingsOfOtherCommands(t *testing.T) {
	for _, tc := range []struct{ command, flag, value, want string }{
		{"queue list", "prefix", "ads.", "ads."},
		{"queue pause", "prefix", "ads.", ""},
		{"queue resume", "prefix", "ads.", ""},
		{"queue delete", "prefix", "ads.", ""},
		{"queue delete", "dry-run", "true", "true"},
		{"bench", "callers", "8", "8"},
		{"queue workers", "callers", "8", "false"},
		{"queue workers", "callers", "yes", "true"},
	} {
		variable, cmd := cli.VariableName(tc.flag), command(t, tc.command)
		c := cli.Configuration{Lookup: func(name string) (string, bool) { return tc.value, name == variable }}
		err := c.Resolve(cmd)
		if got := cmd.Flag(tc.flag).Value.String(); err != nil || got != tc.want {
			t.Errorf("%s=%s gives %s the value %q, want %q: %v", variable, tc.value, tc.command, got, tc.want, err)
		}
	}
}

func TestPortVariableOfKubernetesIsIgnored(t *testing.T) {
	c := cli.Configuration{Lookup: func(name string) (string, bool) { return "tcp://10.0.0.1:9080", name == "FASTQUEUE_PORT" }}
	dev := dev.NewCommand()
	if err := c.Resolve(dev); err != nil || dev.Flags().Lookup("port").Value.String() != "9080" {
		t.Errorf("port %s, %v; want the default", dev.Flags().Lookup("port").Value, err)
	}
}

func TestErrorsNameTheOriginOfAFlag(t *testing.T) {
	file := fixture.WriteConfig(t, "node-name: a/b\n")
	tests := []struct{ variable, value, says string }{
		{"FASTQUEUE_DRAIN_TIME", "-1s", "(--drain-time comes from FASTQUEUE_DRAIN_TIME)"},
		{"FASTQUEUE_CONFIG", file, "(--node-name comes from " + file + ":1)"},
	}
	for _, tc := range tests {
		t.Run(tc.variable, func(t *testing.T) {
			t.Setenv(tc.variable, tc.value)
			err := run(t.Context(), []string{"serve", "--data-dir", t.TempDir()})
			if err == nil || !strings.HasSuffix(err.Error(), tc.says) || cli.ExitCode(err) != cli.ExitUsage {
				t.Errorf("error %v with exit code %d, want one of usage that ends with %s", err, cli.ExitCode(err), tc.says)
			}
		})
	}
}

func TestNearest(t *testing.T) {
	for _, tc := range []struct{ word, want string }{{"pears", "peers"}, {"PEERS", "peers"}, {"logstore", "log-store"}, {"zzzzzzzz", ""}} {
		got := cli.DidYouMean(tc.word, []string{"log-level", "log-store", "peers"})
		if tc.want == "" && got != "" || !strings.Contains(got, tc.want) {
			t.Errorf("%s: %q, want %q", tc.word, got, tc.want)
		}
	}
}

func TestAuditIgnoresTheSettingFollow(t *testing.T) {
	audit := admin.NewAuditCommand()
	c := cli.Configuration{Lookup: func(name string) (string, bool) { return "true", name == "FASTQUEUE_FOLLOW" }}
	if err := c.Resolve(audit); err != nil || audit.Flag("follow").Changed {
		t.Errorf("audit would never end; error %v", err)
	}
}
