package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/httpd"
)

func TestWarningOfForeignFiles(t *testing.T) {
	tests := []struct {
		name  string
		files []string
		warns bool
	}{
		{"empty", nil, false},
		{"what an earlier try left", []string{"founding", JoinTokenFile, cli.AdminPasswordFile, cli.LocalSecretFile}, false},
		{"a fresh file system", []string{"lost+found"}, false},
		{"a member's", []string{"node.json", "notes.txt"}, false},
		{"something else's", []string{"thesis.tex"}, true},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			dir := t.TempDir()
			for _, name := range tc.files {
				if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			var log strings.Builder
			warnOfForeignFiles(hclog.New(&hclog.LoggerOptions{Output: &log}), dir)
			if warned := log.Len() > 0; warned != tc.warns || tc.warns && !strings.Contains(log.String(), "thesis.tex") {
				t.Errorf("logged %q, want a warning: %t", log.String(), tc.warns)
			}
		})
	}
}

// TestRegistrationDependsOnThePorts: without --registration, only a node that no other machine
// reaches is open, to this machine.
func TestRegistrationDependsOnThePorts(t *testing.T) {
	for args, want := range map[string]httpd.Registration{
		"": httpd.RegistrationLocal,
		"--http-addr localhost:1 --cluster-addr [::1]:2":                       httpd.RegistrationLocal,
		"--http-addr 10.0.0.1:1":                                               httpd.RegistrationClosed,
		"--http-addr 0.0.0.0:1 --advertise-http 127.0.0.1:1":                   httpd.RegistrationClosed,
		"--advertise-http queue.example:1":                                     httpd.RegistrationClosed,
		"--cluster-addr 10.0.0.1:1":                                            httpd.RegistrationClosed,
		"--advertise-cluster n1:1":                                             httpd.RegistrationClosed,
		"--registration closed":                                                httpd.RegistrationClosed,
		"--registration open --http-addr 10.0.0.1:1 --cluster-addr 10.0.0.1:2": httpd.RegistrationOpen,
	} {
		o := deployedNode{args: append([]string{"serve"}, strings.Fields(args)...)}.options(t)
		if got, _ := o.registrationHere(); got != want {
			t.Errorf("serve %s: registration %v, want %v", args, got, want)
		}
	}
}

func TestDirectoryHint(t *testing.T) {
	tests := []struct {
		err  error
		says string
	}{
		{&os.PathError{Op: "mkdir", Path: "/d", Err: syscall.EROFS}, "read-only"},
		{&os.PathError{Op: "mkdir", Path: "/d", Err: syscall.EACCES}, fmt.Sprintf("uid %d", os.Getuid())},
		{os.NewSyscallError("bind", syscall.EACCES), ""}, // of a port, not of a file
		{&os.PathError{Op: "mkdir", Path: "/d", Err: syscall.ENOTDIR}, ""},
	}
	for _, tc := range tests {
		err := withDirectoryHint(fmt.Errorf("open: %w", tc.err), "/d")
		if tc.says == "" && strings.Contains(err.Error(), "--data-dir") || !strings.Contains(err.Error(), tc.says) {
			t.Errorf("%v: want it to say %q", err, tc.says)
		}
	}
	if withDirectoryHint(nil, "/d") != nil {
		t.Error("no error became one")
	}
}

func TestNextAddress(t *testing.T) {
	for _, test := range []struct {
		address string
		nodes   int
		want    string
	}{
		{"127.0.0.1:9080", 1, "127.0.0.1:9180"}, {"localhost:9081", 3, "localhost:9381"}, {"[::1]:65500", 1, "[::1]:PORT"},
	} {
		if got := nextAddress(test.address, test.nodes); got != test.want {
			t.Errorf("%s with %d nodes: %s, want %s", test.address, test.nodes, got, test.want)
		}
	}
}

func TestBuiltByGoRun(t *testing.T) {
	for path, want := range map[string]bool{
		"/tmp/go-build123/b001/exe/fastqueue":                                   true,
		"/root/.cache/go-build/ab/" + strings.Repeat("ab", 32) + "-d/fastqueue": true,
		"/srv/cache/ab/" + strings.Repeat("ab", 32) + "-d/fastqueue":            true,
		"/usr/local/bin/fastqueue":                                              false,
		"/home/ada/go-builder/fastqueue":                                        false,
	} {
		if got := builtByGoRun.MatchString(path); got != want {
			t.Errorf("%s was built by go run: %t, want %t", path, got, want)
		}
	}
}
