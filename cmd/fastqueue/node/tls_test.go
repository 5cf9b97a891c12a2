package node

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// TestEncryptionFlags wants an explanation of flags that contradict each other, and of how other
// machines reach the node.
func TestEncryptionFlags(t *testing.T) {
	for args, want := range map[string]string{
		"":                         "listens only on this one",
		"--http-addr 10.0.0.1:1":   "NOT SERVED",
		"--plain-http":             "without encryption",
		"--tls-cert c --tls-key k": "served with HTTPS",
		"--tls-cert c --tls-key k --tls-client-ca a": "a client certificate",
	} {
		o := deployedNode{args: append([]string{"serve"}, strings.Fields(args)...)}.options(t)
		if got := o.encryptionHere(); !strings.Contains(got, want) {
			t.Errorf("serve %s: %q, want %q", args, got, want)
		}
	}
	for _, args := range []string{"--tls-cert c", "--tls-key k", "--tls-client-ca a", "--tls-cert c --tls-key k --tls-client-ca a --plain-http"} {
		if err := runNodeCommand(t, append([]string{"serve", "--data-dir", t.TempDir()}, strings.Fields(args)...)); cli.ExitCode(err) != cli.ExitUsage {
			t.Errorf("serve %s: %v", args, err)
		}
	}
	missing := []string{"serve", "--data-dir", t.TempDir(), "--tls-cert", "/no/file", "--tls-key", "/no/file"}
	if err := runNodeCommand(t, missing); cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(err.Error(), "--tls-cert") {
		t.Errorf("missing files: %v", err)
	}
}

func runNodeCommand(t *testing.T, args []string) error {
	root := nodeCommands()
	root.SetArgs(args)
	return root.ExecuteContext(t.Context())
}
