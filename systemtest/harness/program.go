package harness

import (
	"context"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// What users and their scripts know of the program. The values are repeated here, so that a change fails a test.
const (
	ExitFailed      = 1
	ExitUsage       = 2
	ExitNotFound    = 3
	ExitDenied      = 4
	ExitUnavailable = 5
	ExitConflict    = 6
	ExitPartly      = 7

	AdminName           = "admin"
	AdminVariable       = "FASTQUEUE_ADMIN_PASSWORD"
	NewPasswordVariable = "FASTQUEUE_NEW_PASSWORD"
	DefaultDataDir      = "fastqueue-data"
	AdminPasswordFile   = "admin-password"
	LocalSecretFile     = "local-secret"
	LoginFile           = "login.json"
)

var givenProgram = flag.String("program", "",
	"absolute path of the program to test (default: build that of the working tree)")

var scratch string

// Main runs the tests of a package, and then removes what they share. TestMain must call it.
func Main(m *testing.M) {
	forgetSettings()
	var err error
	if scratch, err = os.MkdirTemp("", "fastqueue-test-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer os.RemoveAll(scratch)
	m.Run()
}

// forgetSettings keeps the developer's address and credentials, such as the export line of "fastqueue dev", from the tests' programs.
func forgetSettings() {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "FASTQUEUE_") {
			_ = os.Unsetenv(name) // It fails only for an invalid name.
		}
	}
}

// Scratch returns a directory that all tests of the package share.
func Scratch() string {
	if scratch == "" {
		panic("TestMain must call harness.Main")
	}
	return scratch
}

// buildProgram builds the program once and returns its path.
var buildProgram = sync.OnceValues(func() (string, error) {
	if *givenProgram != "" {
		return *givenProgram, nil
	}
	if err := dependOnSources(); err != nil {
		return "", err
	}
	path := filepath.Join(Scratch(), "bin", "fastqueue")
	if flag.Lookup("test.bench").Value.String() != "" {
		return path, nodes.Build(context.Background(), path)
	}
	// Tests pass on their own build settings. Otherwise a plain "go test" would compile everything twice.
	return path, nodes.BuildWith(context.Background(), "go", path)
})

// dependOnSources lists the directories of the repository. "go test" does not know that these tests build the program, but it
// discards a cached result when a file changes in a directory that a test has listed.
func dependOnSources() error {
	for _, folder := range []string{"auth", "client", "cluster", "cmd", "fsm", "httpd", "internal"} {
		if err := filepath.WalkDir(filepath.Join("../..", folder), func(_ string, _ fs.DirEntry, err error) error { return err }); err != nil {
			return err
		}
	}
	_, err := os.Stat("../../go.sum")
	return err
}

// Program returns the program of the working tree.
func Program(t testing.TB) string {
	t.Helper()
	if testing.Short() {
		t.Skip("runs the program")
	}
	path, err := buildProgram()
	Must(t, err)
	return path
}
