//go:build system

package compatibility

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/release"
)

// shortJavaRun are the options for a JVM that ends before the optimizing compiler would pay off.
const shortJavaRun = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"

// javaModule is a directory in sdk/java that becomes a jar.
type javaModule string

const (
	javaClient  javaModule = "client"
	javaStarter javaModule = "spring-boot-starter"
)

// javaClassPath returns the class path of the Java client in source. Its jar needs no other one.
func javaClassPath(t *testing.T, source string) string { return javaClient.jar(t, source) }

func (m javaModule) jar(t *testing.T, source string) string {
	jars := get(filepath.Glob(m.built(t, source, "fastqueue-*.jar")))(t)
	if len(jars) != 1 {
		t.Fatalf("module %s has the jars %q, want one", m, jars)
	}
	return jars[0]
}

// dependencies returns the jars that the module and its tests use.
func (m javaModule) dependencies(t *testing.T, source string) []string {
	jars := filepath.SplitList(readFile(t, m.built(t, source, "dependencies")))
	if m != javaClient {
		jars = append(jars, javaClient.jar(t, source))
	}
	return jars
}

// built returns the path of a result of Maven. Maven works in a copy of the source, because other
// checks rebuild the working tree at the same time. Only a release has compiled tests.
func (m javaModule) built(t *testing.T, source, name string) string {
	root := builtFrom(t, source, "java", func(dir string) {
		must(t, os.Mkdir(dir, 0o755))
		archive := filepath.Join(t.TempDir(), "java.tar")
		from := filepath.Join(source, "sdk/java")
		output(t, from, "tar", "-cf", archive, "pom.xml", ".mvn", "client/pom.xml", "client/src",
			"spring-boot-starter/pom.xml", "spring-boot-starter/src")
		output(t, dir, "tar", "-xf", archive)
		tests := "-DskipTests"
		if source == todaysSource(t) {
			tests = "-Dmaven.test.skip"
		}
		maven(t, dir, tests, "package", "dependency:build-classpath",
			"-Dmdep.outputFile=target/dependencies", "-DexcludeGroupIds=com.github.fastqueue")
	})
	return filepath.Join(root, string(m), "target", name)
}

const toolProject = `<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>tool</groupId><artifactId>tool</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></dependency>
  </dependencies>
</project>`

// javaTool returns the class path of the artifact GROUP:NAME:VERSION.
func javaTool(t *testing.T, artifact string) string {
	parts := strings.Split(artifact, ":")
	jars := release.Cached(t, release.Latest, parts[1]+"-"+parts[2], func(jars string) error {
		dir, pom := t.TempDir(), fmt.Appendf(nil, toolProject, parts[0], parts[1], parts[2])
		must(t, os.WriteFile(filepath.Join(dir, "pom.xml"), pom, 0o600))
		maven(t, dir, "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies",
			"-DoutputDirectory="+jars)
		return nil
	})
	return filepath.Join(jars, "*")
}

func maven(t *testing.T, dir string, args ...string) {
	cmd := command(t, "mvn", append([]string{"--batch-mode", "--quiet"}, args...)...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Env, "MAVEN_OPTS="+shortJavaRun+" "+os.Getenv("MAVEN_OPTS"))
	outputOf(t, cmd)
}

func javaCommand(t *testing.T, args ...string) *exec.Cmd {
	return command(t, "java", append(strings.Fields(shortJavaRun), args...)...)
}
