//go:build system

package compatibility

import (
	"encoding/xml"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

const japicmp = "com.github.siom79.japicmp:japicmp:0.27.0"

func TestSystemJavaProgramWithOtherNodes(t *testing.T) {
	t.Parallel()
	bothWays(t, release.Level3, runJavaProgram)
}

func TestSystemOlderJavaPrograms(t *testing.T) {
	t.Parallel()
	olderReleasesFrom(release.Level3).eachInParallel(t, func(t *testing.T, commit string) {
		runJavaProgram(t, commit, todaysSource(t), harness.Program(t))
	})
}

// The program expects nothing that its own release did not do.
func TestSystemReleasedJavaClientWithReleasedNode(t *testing.T) {
	t.Parallel()
	commit := namedReleaseFrom(t, release.Level3)
	runJavaProgram(t, commit, release.Source(t, commit), release.Program(t, commit))
}

// runJavaProgram compiles and runs the program for a release with the client in source.
func runJavaProgram(t *testing.T, writtenFor, source, node string) {
	cmd := javaCommand(t, "-Dfastqueue.program="+node, "-cp", javaClassPath(t, source),
		"testdata/program/"+writtenFor+".java")
	if out := outputOf(t, cmd); out != "done\n" {
		t.Errorf("the program printed %q", out)
	}
}

func TestSystemJavaNames(t *testing.T) {
	t.Parallel()
	commit := fullReleaseFrom(t, release.Level3)
	for _, module := range []javaModule{javaClient, javaStarter} {
		reportLost(t, module.lostNames(t, release.Source(t, commit), todaysSource(t)), nil)
	}
}

// lostNames returns the changes after which a program no longer links or no longer compiles.
func (m javaModule) lostNames(t *testing.T, released, today string) (lost []string) {
	file := filepath.Join(t.TempDir(), "report.xml")
	classPath := func(source string) string {
		return strings.Join(append(m.dependencies(t, source), m.jar(t, source)), ":")
	}
	outputOf(t, javaCommand(t, "-cp", javaTool(t, japicmp), "japicmp.JApiCmp", "--xml-file", file,
		"--exclude", "com.github.fastqueue.shaded",
		"--old", m.jar(t, released), "--old-classpath", classPath(released),
		"--new", m.jar(t, today), "--new-classpath", classPath(today)))
	var report struct {
		Classes []japicmpElement `xml:"classes>class"`
	}
	must(t, xml.Unmarshal([]byte(readFile(t, file)), &report))
	if len(report.Classes) < 5 {
		t.Fatalf("japicmp has compared only %d classes of %s", len(report.Classes), m)
	}
	for _, class := range report.Classes {
		lost = append(lost, class.breaks(class.Class)...)
	}
	return slices.DeleteFunc(slices.Compact(lost), func(change string) bool {
		method, isNew := strings.CutSuffix(change, ": METHOD_ABSTRACT_ADDED_TO_CLASS")
		return isNew && hasAnnotationDefault(t, m.jar(t, today), method)
	})
}

// hasAnnotationDefault reports whether CLASS.METHOD is an optional element of an annotation. No use
// of the annotation needs it, but japicmp sees only an abstract method.
func hasAnnotationDefault(t *testing.T, jar, method string) bool {
	dot := strings.LastIndex(method, ".")
	listing := outputOf(t, exec.CommandContext(t.Context(), "javap", "-v", "-cp", jar, method[:dot]))
	return regexp.MustCompile(" " + method[dot+1:] + `\(\);\n(    .*\n)*?    AnnotationDefault:`).MatchString(listing)
}

// japicmpElement is a class in the report of japicmp, or any part of one.
type japicmpElement struct {
	XMLName  xml.Name
	Class    string           `xml:"fullyQualifiedName,attr"`
	Member   string           `xml:"name,attr"`
	Change   string           `xml:"type,attr"`
	Links    bool             `xml:"binaryCompatible,attr"`
	Compiles bool             `xml:"sourceCompatible,attr"`
	Parts    []japicmpElement `xml:",any"`
}

// breaks returns "NAME: CHANGE" for each incompatible change in the element.
func (e japicmpElement) breaks(name string) (found []string) {
	if e.Member != "" {
		name += "." + e.Member
	}
	isCompatible := e.Links && e.Compiles
	if e.XMLName.Local == "compatibilityChange" && !isCompatible {
		found = append(found, name+": "+e.Change)
	}
	for _, part := range e.Parts {
		found = append(found, part.breaks(name)...)
	}
	return found
}
