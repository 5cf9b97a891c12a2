package node

import (
	"bufio"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/httpd"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// These tests parse the commands in deploy/ with the flags of the program.

// deployedNode is the command line and environment of one node, as a file in deploy/ has it.
type deployedNode struct {
	args []string
	env  map[string]string
}

// nodeCommands returns the part of the program that runs on nodes.
func nodeCommands() *cobra.Command {
	root := &cobra.Command{Use: "fastqueue", SilenceErrors: true, SilenceUsage: true, PersistentPreRunE: cli.Configure}
	root.PersistentFlags().String(cli.ConfigFlag, "", "")
	root.AddCommand(NewServeCommand(), NewJoinCommand(), NewBackupCommand(), NewRestoreCommand())
	cli.CompleteTree(root)
	return root
}

// options returns what the program makes of them.
func (n deployedNode) options(t *testing.T) Options {
	t.Helper()
	root := nodeCommands()
	cmd, rest, err := root.Find(n.args)
	if err != nil {
		t.Fatalf("%q: %v", n.args, err)
	}
	if err := cmd.ParseFlags(rest); err != nil {
		t.Fatalf("%q: %v", n.args, err)
	}
	if err := cmd.ValidateArgs(cmd.Flags().Args()); err != nil {
		t.Fatalf("%q: %v", n.args, err)
	}
	checkVariables(t, n.env)
	c := cli.Configuration{Lookup: func(name string) (string, bool) { value, ok := n.env[name]; return value, ok }}
	if err := c.Resolve(cmd); err != nil {
		t.Fatal(err)
	}
	var o Options
	flags := pflag.NewFlagSet("node", pflag.ContinueOnError)
	o.AddFlags(flags)
	flags.VisitAll(func(f *pflag.Flag) {
		parsed := cmd.Flags().Lookup(f.Name)
		if parsed == nil {
			t.Fatalf("%q is not the command line of a node: it has no --%s", n.args, f.Name)
		}
		if !parsed.Changed {
			return
		}
		err := error(nil)
		if list, ok := f.Value.(pflag.SliceValue); ok {
			err = list.Replace(parsed.Value.(pflag.SliceValue).GetSlice())
		} else {
			err = f.Value.Set(parsed.Value.String())
		}
		if err != nil {
			t.Fatalf("--%s: %v", f.Name, err)
		}
	})
	if err := o.Complete(); err != nil {
		t.Fatalf("%q, %v: %v", n.args, n.env, err)
	}
	return o
}

// checkVariables returns an error for variables that the program does not know.
func checkVariables(t *testing.T, env map[string]string) {
	t.Helper()
	known := append(cli.SecretVariables(), cli.ConfigVariable, cli.LoginDirVariable)
	for name := range cli.SettingNames(nodeCommands()) {
		known = append(known, cli.VariableName(name))
	}
	for name := range env {
		if strings.HasPrefix(name, cli.VariablePrefix) && !slices.Contains(known, name) {
			t.Errorf("the variable %s is not known", name)
		}
	}
}

// checkPeers wants every node to name all of them, by the addresses that they advertise.
func checkPeers(t *testing.T, nodes []Options) {
	t.Helper()
	var want []string
	names := map[string]bool{}
	for _, o := range nodes {
		want = append(want, o.advertiseCluster)
		names[o.nodeName] = true
	}
	for _, o := range nodes {
		if !slices.Equal(o.peers, want) {
			t.Errorf("%s has the peers %q, and the nodes advertise %q", o.nodeName, o.peers, want)
		}
	}
	if len(names) != len(nodes) || len(nodes) != 3 {
		t.Errorf("the %d nodes have the names %v, want three different ones", len(nodes), names)
	}
}

// checkRegistrationIsClosed wants a node that a network reaches to let only admins create users.
func checkRegistrationIsClosed(t *testing.T, o Options) {
	t.Helper()
	if who, _ := o.registrationHere(); who != httpd.RegistrationClosed {
		t.Errorf("%s: registration %v, want it closed", o.nodeName, who)
	}
}

// port is the port of an address or of a URL's authority.
func port(address string) string { return address[strings.LastIndex(address, ":")+1:] }

// environmentFile reads lines of the form NAME=VALUE.
func environmentFile(t *testing.T, path string) map[string]string {
	t.Helper()
	env := map[string]string{}
	lines := bufio.NewScanner(strings.NewReader(fixture.RepositoryFile(t, path)))
	for lines.Scan() {
		if name, value, ok := strings.Cut(lines.Text(), "="); ok && !strings.HasPrefix(name, "#") {
			env[name] = value
		}
	}
	return env
}

// TestImageGetsAllPackages: Docker sends only the folders that deploy/Dockerfile.dockerignore names to the build.
func TestImageGetsAllPackages(t *testing.T) {
	packages, err := exec.Command("go", "list", "-deps", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	sent := strings.Fields(fixture.RepositoryFile(t, "deploy/Dockerfile.dockerignore"))
	for name := range strings.FieldsSeq(string(packages)) {
		path, isOurs := strings.CutPrefix(name, "github.com/fastqueue/fastqueue/")
		if folder, _, _ := strings.Cut(path, "/"); isOurs && !slices.Contains(sent, "!"+folder) {
			t.Errorf("the program needs %s: add !%s to deploy/Dockerfile.dockerignore", path, folder)
		}
	}
}

func TestImageStartsANode(t *testing.T) {
	i := fixture.ReadImage(t)
	if _, ok := i.Copied[i.Entrypoint[0]]; !ok || len(i.Entrypoint) != 1 {
		t.Errorf("ENTRYPOINT %q is not what is copied: %v", i.Entrypoint, i.Copied)
	}
	if !strings.Contains(i.Build, "CGO_ENABLED=0") {
		t.Errorf("%q does not make a static binary", i.Build)
	}
	o := deployedNode{i.Cmd, i.Env}.options(t)
	checkRegistrationIsClosed(t, o)
	if want := []string{port(o.httpAddr), port(o.clusterAddr)}; !slices.Equal(i.Exposed, want) {
		t.Errorf("EXPOSE %q, the node listens on %q", i.Exposed, want)
	}
	if how := i.Copied[o.dataDir]; !strings.Contains(how, "--chown="+i.User) {
		t.Errorf("%s, where the data goes, does not belong to the user %s: %q", o.dataDir, i.User, how)
	}
}
