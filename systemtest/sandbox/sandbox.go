package sandbox

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/asroot"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// HostName is the name of the machine inside a sandbox.
const HostName = "sandbox"

// insideVariable is set for the test inside a sandbox.
const insideVariable = "INSIDE_TEST_SANDBOX"

// Enter runs the calling test or benchmark again inside a new sandbox. There it returns true.
// Outside, it waits for that run, takes over its result, and returns false.
//
// The code before Enter runs twice, and only the first time with a network. harness.Program is
// built outside. The test fails unless the PATH has all the named programs.
func Enter(t testing.TB, programs ...string) (inside bool) {
	t.Helper()
	if isInside() {
		return true
	}
	asroot.Require(t, "for its namespaces")
	Need(t, programs...)
	var output bytes.Buffer
	args := append(testFlags(t), "-program="+harness.Program(t))
	if b, ok := t.(*testing.B); ok {
		if err := runInside(args, &output); err != nil {
			b.Fatalf("in the sandbox: %v\n%s", err, &output)
		}
		reportMetrics(b, output.String())
		return false
	}
	if err := runInside(args, io.MultiWriter(&output, t.Output())); err != nil {
		t.Fatalf("in the sandbox: %v", err)
	}
	switch {
	case strings.Contains(output.String(), "--- SKIP: "+t.Name()+" ("):
		t.Skip("skipped in the sandbox")
	case !strings.Contains(output.String(), "--- PASS: "+t.Name()+" ("):
		t.Fatal("the test did not run in the sandbox")
	}
	return false
}

// isInside does not trust the environment alone, because a wrong answer would let a test change
// the real machine.
func isInside() bool {
	name, _ := os.Hostname()
	return os.Getenv(insideVariable) != "" && os.Getppid() == 1 && name == HostName
}

// Need fails a test unless all programs exist. Each is a name in the PATH, or a path.
func Need(t testing.TB, programs ...string) {
	t.Helper()
	var missing []string
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			missing = append(missing, program)
		}
	}
	if len(missing) > 0 {
		t.Fatalf("missing programs: %s. With CHECK_INSTALL=1, scripts/check.sh installs those of a step",
			strings.Join(missing, ", "))
	}
}

// testFlags returns the flags that run only this test, with the caller's choice of its subtests.
func testFlags(t testing.TB) []string {
	var args []string
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") || f.Name == "test.skip" {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	if b, ok := t.(*testing.B); ok {
		return append(args, "-test.run=^$", "-test.bench="+pattern(b.Name(), ""),
			fmt.Sprintf("-test.benchtime=%dx", b.N))
	}
	if deadline, ok := t.(*testing.T).Deadline(); ok {
		// The test inside times out first, because only its stacks show what it was waiting for.
		args = append(args, "-test.timeout="+(time.Until(deadline)*19/20).String())
	}
	return append(args, "-test.v", "-test.run="+pattern(t.Name(), flag.Lookup("test.run").Value.String()))
}

// pattern matches exactly one test, and below it what the given pattern matches.
func pattern(name, given string) string {
	levels := strings.Split(name, "/")
	for i, level := range levels {
		levels[i] = "^" + regexp.QuoteMeta(level) + "$"
	}
	if deeper := strings.Split(given, "/"); len(deeper) > len(levels) {
		levels = append(levels, deeper[len(levels):]...)
	}
	return strings.Join(levels, "/")
}

// reportMetrics takes over the figures from a line such as "BenchmarkSend-2 5 1200 ns/op".
func reportMetrics(b *testing.B, output string) {
	b.Helper()
	result := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(b.Name()) + `(?:-\d+)?\s+\d+\t(.*)$`)
	match := result.FindStringSubmatch(output)
	if match == nil {
		b.Fatal("the benchmark did not run in the sandbox")
	}
	for figure := range strings.SplitSeq(match[1], "\t") {
		number, unit, _ := strings.Cut(strings.TrimSpace(figure), " ")
		value, err := strconv.ParseFloat(number, 64)
		harness.Must(b, err)
		b.ReportMetric(value, unit)
	}
}
