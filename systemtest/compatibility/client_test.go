//go:build system

package compatibility

import (
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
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
	t.Parallel()
	for _, dir := range []string{"client/clienttest", "sdk/go/otelfastqueue"} {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			t.Parallel()
			comparePackage(t, dir, release.Level2, nil)
		})
	}
}

var (
	// inTool matches a change in a package that programs have no reason to import.
	inTool = regexp.MustCompile(`^(\./|package ` + goModule + `)(cmd|deploy|docs|scripts|systemtest)\b`)
	// newVersion matches the changes that each release makes.
	newVersion = regexp.MustCompile(`^(Version|\./client\.Version|\./fsm\.MaxLevel): value changed`)
)

// From version 0.4, the promise covers client, auth, cluster, fsm, httpd and their subpackages.
// apidiff itself ignores internal packages.
func TestSystemNamesOfTheGoModule(t *testing.T) {
	t.Parallel()
	commit := fullReleaseFrom(t, release.Level3)
	lost := slices.DeleteFunc(lostGoNames(t, commit, "."), inTool.MatchString)
	reportLost(t, lost, nil)
}

// comparePackage compares the exported names of a Go package with those of fullRelease.
func comparePackage(t *testing.T, dir, first string, exceptions map[string][]string) {
	commit := fullReleaseFrom(t, first)
	reportLost(t, lostGoNames(t, commit, dir), exceptions[commit])
}

// lostGoNames returns the incompatible changes of a package, or of the whole module if dir is ".".
func lostGoNames(t *testing.T, commit, dir string) (lost []string) {
	isModule := fmt.Sprint("-m=", dir == ".")
	exported := func(source string) string {
		name := url.PathEscape(path.Base(apidiff) + "-" + runtime.Version() + "-" + dir)
		return builtFrom(t, source, name, func(file string) {
			output(t, filepath.Join(source, dir), "go", "run", apidiff, isModule, "-w", file, path.Join(goModule, dir))
		})
	}
	released, today := exported(release.Source(t, commit)), exported(todaysSource(t))
	changes := output(t, "", "go", "run", apidiff, isModule, "-incompatible", released, today)
	for line := range strings.Lines(changes) {
		lost = append(lost, strings.TrimSpace(strings.TrimPrefix(line, "- ")))
	}
	return slices.DeleteFunc(lost, newVersion.MatchString)
}

func TestSystemQuickReleasedClientWithTodaysNode(t *testing.T) {
	t.Parallel()
	commit := fullReleaseFrom(t, release.Schema2)
	runUsersProgram(t, commit, release.Source(t, commit), harness.Program(t))
}

func TestSystemQuickTodaysClientWithReleasedNode(t *testing.T) {
	t.Parallel()
	commit := fullReleaseFrom(t, release.Level1)
	runUsersProgram(t, commit, todaysSource(t), release.Program(t, commit))
}

// The program for 0.1 does not compile today, as clientExceptions shows.
func TestSystemOlderGoPrograms(t *testing.T) {
	t.Parallel()
	olderReleasesFrom(release.Level1).eachInParallel(t, func(t *testing.T, commit string) {
		runUsersProgram(t, commit, todaysSource(t), harness.Program(t))
	})
}

// The programs expect nothing that their own release did not do.
func TestSystemReleasedGoClientWithReleasedNode(t *testing.T) {
	t.Parallel()
	commit := namedReleaseFrom(t, release.Schema2)
	runUsersProgram(t, commit, release.Source(t, commit), release.Program(t, commit))
}

// runUsersProgram compiles the program that was written for a release with the client in source, and runs it against a node.
func runUsersProgram(t *testing.T, writtenFor, source, node string) {
	t.Helper()
	dir, err := filepath.Abs("testdata/program")
	must(t, err)
	program := filepath.Join(t.TempDir(), "program")
	output(t, source, "go", "run", "-exec", "cp -f", filepath.Join(dir, "main.go"), filepath.Join(dir, writtenFor+".go"), program)
	if out := output(t, "", program, startNode(t, node).Nodes[0].URL(), nodes.AdminPassword); out != "done\n" {
		t.Errorf("the program printed %q", out)
	}
}
