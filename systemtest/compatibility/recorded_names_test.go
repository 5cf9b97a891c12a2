//go:build system

package compatibility

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/release"
)

// These tests look for each exported name of each release. Signatures need the released source, so
// other tests compare them, and only for fullRelease.

func TestSystemRecordedGoNames(t *testing.T) {
	t.Parallel()
	compareNames(t, "go", release.Schema2, func(t *testing.T, source string) string {
		names := goNames(t, source, "./client/...")
		tracing := filepath.Join(source, "sdk/go/otelfastqueue")
		if _, err := os.Stat(tracing); err == nil {
			names += goNames(t, tracing, ".")
		}
		return names
	})
}

func TestSystemRecordedNamesOfTheGoModule(t *testing.T) {
	t.Parallel()
	compareNames(t, "server", release.Level3, func(t *testing.T, source string) string {
		return goNames(t, source, "./auth/...", "./cluster/...", "./fsm/...", "./httpd/...")
	})
}

func TestSystemRecordedPythonNames(t *testing.T) {
	t.Parallel()
	compareNames(t, "python", release.Level2, func(t *testing.T, source string) string {
		return outputOf(t, python(t, source, "testdata/names.py", source))
	})
}

func TestSystemRecordedTypeScriptNames(t *testing.T) {
	t.Parallel()
	compareNames(t, "typescript", release.Level2, func(t *testing.T, source string) string {
		return output(t, "", "node", "testdata/names.mjs", typeScriptPackage(t, source))
	})
}

func TestSystemRecordedJavaNames(t *testing.T) {
	t.Parallel()
	compareNames(t, "java", release.Level3, func(t *testing.T, source string) string {
		starter := javaStarter.jar(t, source)
		classPath := strings.Join(append(javaStarter.dependencies(t, source), starter), ":")
		return outputOf(t, javaCommand(t, "-cp", classPath,
			"testdata/Names.java", javaClient.jar(t, source), starter))
	})
}

// compareNames takes a function that returns the exported names in a source, one on each line.
func compareNames(t *testing.T, library, first string, list func(*testing.T, string) string) {
	parse := func(t *testing.T, lines string) facts {
		f := facts{}
		for name := range strings.FieldsSeq(lines) {
			f.add("name %s", name)
		}
		return f.requireSome(t, 100)
	}
	today := parse(t, list(t, todaysSource(t)))
	releasesFrom(first).each(t, func(t *testing.T, commit string) {
		released := recording(t, commit, "names-"+library+".txt", func() []byte {
			return []byte(list(t, release.Source(t, commit)))
		})
		reportLost(t, parse(t, string(released)).without(today), nil)
	})
}

// goNames lists what some packages export, with the fields and methods of their types.
func goNames(t *testing.T, dir string, patterns ...string) string {
	var names []string
	list := append([]string{"list", "-export", "-f", "{{.ImportPath}} {{.Export}}"}, patterns...)
	for line := range strings.Lines(output(t, dir, "go", list...)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		if strings.Contains(path, "/internal/") {
			continue
		}
		open := func(string) (io.ReadCloser, error) { return os.Open(file) }
		scope := get(importer.ForCompiler(token.NewFileSet(), "gc", open).Import(path))(t).Scope()
		for _, name := range slices.DeleteFunc(scope.Names(), isPrivate) {
			fullName := strings.TrimPrefix(path, goModule) + "." + name
			names = append(names, fullName)
			if declared, ok := scope.Lookup(name).(*types.TypeName); ok {
				for _, member := range slices.DeleteFunc(goMembers(declared.Type()), isPrivate) {
					names = append(names, fullName+"."+member)
				}
			}
		}
	}
	return strings.Join(names, "\n") + "\n"
}

func isPrivate(name string) bool { return !token.IsExported(name) }

// goMembers returns the names of a type's methods and fields, including the promoted ones.
func goMembers(of types.Type) (names []string) {
	for _, receiver := range []types.Type{of, types.NewPointer(of)} {
		for method := range types.NewMethodSet(receiver).Methods() {
			names = append(names, method.Obj().Name())
		}
	}
	if structure, ok := of.Underlying().(*types.Struct); ok {
		for field := range structure.Fields() {
			names = append(names, field.Name())
			if field.Embedded() {
				names = append(names, goMembers(field.Type())...)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
