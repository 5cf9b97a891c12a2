package worker

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
)

func TestFailedCommandHasAReason(t *testing.T) {
	tests := []struct{ name, command, reason string }{
		{"success", `echo fine >&2`, ""},
		{"no output", `exit 3`, "exit code 3"},
		{"output", `echo one >&2; echo two; echo three >&2; exit 75`, "three (exit code 75)\none"},
		{"signal", `echo one >&2; kill -9 $$`, "one (signal killed)"},
		{"many lines", `seq 2000 >&2; exit 1`, "2000 (exit code 1)\n1991\n1992\n1993\n1994\n1995\n1996\n1997\n1998\n1999"},
		{"a long line", `printf "%03000d" 7 >&2; exit 1`, strings.Repeat("0", maxReason) + "... (exit code 1)\n" + strings.Repeat("0", maxErrorText-1) + "7"},
		{"a long line after others", `echo one >&2; printf "%0300d" 7 >&2; exit 1`, strings.Repeat("0", maxReason) + "... (exit code 1)\none\n" + strings.Repeat("0", 299) + "7"},
		{"a child that stays", `sleep 1000 & echo $! >&2; exit 1`, " (exit code 1)"},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			c := &cobra.Command{}
			c.SetOut(&bytes.Buffer{})
			c.SetErr(&bytes.Buffer{})
			err := (&receiveOptions{command: tc.command}).run(t.Context(), c, "jobs", &client.Delivery{}, nil)
			if child, ok := strings.CutSuffix(fmt.Sprint(err), tc.reason); tc.name == "a child that stays" && ok {
				pid, err := strconv.Atoi(child)
				if err != nil || syscall.Kill(pid, syscall.SIGKILL) != nil {
					t.Errorf("the output is %q, want the number of a running process", child)
				}
				return
			}
			if (err != nil) != (tc.reason != "") || err != nil && err.Error() != tc.reason {
				t.Errorf("error %q, want %q", err, tc.reason)
			}
			if err != nil && strings.Contains(withoutOutput(fmt.Errorf("job: %w", err)), "one") {
				t.Errorf("the log repeats the output: %q", withoutOutput(err))
			}
		})
	}
}
