//go:build system

package compatibility

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

const apidiff = "golang.org/x/exp/cmd/apidiff@v0.0.0-20261211212107-2c960c75c82f"

// clientExceptions are the names in which the releases differ. One name cannot have both types or values.
var clientExceptions = map[string][]string{
	release.Schema2: {
		"(*Client).Send: changed",
		"(*Client).CreateAPIKey: changed",
		"(*Client).CreateJoinToken: changed",
		"(*Client).DeleteAPIKey: changed",
		"(*Client).EachQueue: changed",

		// Calls compile as before, but an interface or a variable with the old type of the method does not.
		"(*Client).Delete: changed from func(context.Context, string, string) error to func(context.Context, string, string, ...",
		"(*Client).Register: changed from func(context.Context, string, string) error to func(context.Context, string, string, ...",
		// These types have a list or a map, so == does not compile.
		"APIKey: old is comparable",
		"User: old is comparable",
		"QueueDetails: old is comparable",
		"QueueSettings: old is comparable",
		"QueueUpdate: old is comparable",

		"MaxBatch: value changed from 10 to 1000",
	},
}

func TestSystemQuickClientNames(t *testing.T) {
	t.Parallel()
	comparePackage(t, "client", release.Schema2, clientExceptions)
}

func TestSystemNamesOfOtherGoPackages(t *testing.T) {
	for _, dir := range []string{"client/clienttest", "sdk/go/otelfastqueue"} {
		t.Run(filepath.Base(dir), func(t *testing.T) { comparePackage(t, dir, release.Level2, nil) })
	}
}

// comparePackage compares the exported names of a Go package with those of each release from first on.
func comparePackage(t *testing.T, dir, first string, exceptions map[string][]string) {
	exported := func(t *testing.T, source string) string {
		file := filepath.Join(t.TempDir(), "client.api")
		output(t, filepath.Join(source, dir), "go", "run", apidiff, "-w", file, ".")
		return file
	}
	today := exported(t, todaysSource(t))
	eachReleaseFrom(t, first, func(t *testing.T, commit string) {
		var lost []string
		for line := range strings.Lines(output(t, "", "go", "run", apidiff, "-incompatible", exported(t, release.Source(t, commit)), today)) {
			lost = append(lost, strings.TrimSpace(strings.TrimPrefix(line, "- ")))
		}
		reportLost(t, lost, exceptions[commit])
	})
}

func TestSystemQuickReleasedClientWithTodaysNode(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, commit string) {
		runUsersProgram(t, commit, release.Source(t, commit), todaysProgram(t))
	})
}

func TestSystemQuickTodaysClientWithReleasedNode(t *testing.T) {
	t.Parallel()
	eachReleaseFrom(t, release.Level1, func(t *testing.T, commit string) {
		runUsersProgram(t, commit, todaysSource(t), release.Program(t, commit))
	})
}

// The programs expect nothing that their own release did not do.
func TestSystemReleasedClientWithReleasedNode(t *testing.T) {
	eachRelease(t, func(t *testing.T, commit string) {
		runUsersProgram(t, commit, release.Source(t, commit), release.Program(t, commit))
	})
}

// runUsersProgram compiles the program that was written for a release with the client in source, and runs it against a node.
func runUsersProgram(t *testing.T, writtenFor, source, node string) {
	t.Helper()
	dir, err := filepath.Abs("testdata/program")
	must(t, err)
	program := filepath.Join(t.TempDir(), "program")
	output(t, source, "go", "build", "-o", program, filepath.Join(dir, "main.go"), filepath.Join(dir, writtenFor+".go"))
	if out := output(t, "", program, startNode(t, node).Nodes[0].URL(), nodes.AdminPassword); out != "done\n" {
		t.Errorf("the program printed %q", out)
	}
}
