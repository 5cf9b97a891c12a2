//go:build system

package manual

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// javaFrame is a program whose argument selects a snippet.
const javaFrame = `import com.github.fastqueue.*;
import java.time.*;
import java.util.*;
import java.util.function.*;

class Snippets {
  public static void main(String[] args) {
    switch (args[0]) {
%s
    }
  }
}
`

// TestSystemGuidesInJava runs the Java snippets of the guides. It starts a JVM for each, which is too slow for the quick tests.
func TestSystemGuidesInJava(t *testing.T) {
	t.Parallel()
	all := slices.DeleteFunc(snippets(t), func(s snippet) bool { return s.code["java"] == "" })
	if len(all) == 0 {
		t.Fatal("no guide has a Java snippet")
	}
	r, command := harness.NewReader(t), javaProgram(t, all)
	for i := range all { // one at a time, because many JVMs that start together delay each other by seconds
		runSnippets(r, all[i:i+1], func(int) string { return command(i) })
	}
}

// javaProgram compiles the snippets as one program, and returns the command for each. It needs "sdk/java/check.sh install".
func javaProgram(t *testing.T, all []snippet) func(int) string {
	target, err := filepath.Abs("../../sdk/java/client/target")
	must(t, err)
	cases := ""
	for i, s := range all {
		cases += fmt.Sprintf("case \"%d\" -> {\n%s}\n", i, s.code["java"])
	}
	dir := t.TempDir()
	source := filepath.Join(dir, "Snippets.java")
	must(t, os.WriteFile(source, fmt.Appendf(nil, javaFrame, cases), 0o600))
	classes := strings.Join([]string{dir, target + "/programs/client/target/classes", harness.ReadText(t, target+"/programs/classpath")}, ":")
	if out, err := exec.Command("javac", "-cp", classes, source).CombinedOutput(); err != nil {
		t.Fatalf("the Java snippets do not compile: %v\n%s", err, out)
	}
	// With -Xrs, SIGTERM ends a JVM like any other program, instead of with the exit code 143.
	return func(i int) string {
		return fmt.Sprintf("java -Xrs -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp %q Snippets %d", classes, i)
	}
}
