package job

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/job/progress"
)

func TestEndOfSet(t *testing.T) {
	for _, test := range []struct {
		sealed bool
		counts client.SetCounts
		code   int
	}{
		{true, client.SetCounts{}, 0}, {true, client.SetCounts{Total: 2, Done: 2}, 0}, {false, client.SetCounts{}, cli.ExitCancelled},
		{true, client.SetCounts{Total: 1, Expired: 1}, cli.ExitCancelled}, {true, client.SetCounts{Total: 2, Dead: 1, Cancelled: 1}, cli.ExitDead},
	} {
		if err := endOfSet(&client.Set{Sealed: test.sealed, SetCounts: test.counts}); cli.ExitCode(err) != test.code {
			t.Errorf("%+v: error %v with code %d", test, err, cli.ExitCode(err))
		}
	}
}

func TestTerminalEscapesResultsAndProgress(t *testing.T) {
	t.Setenv("TERM", "xterm")
	file, err := os.Create(filepath.Join(t.TempDir(), "terminal"))
	must(t, err)
	defer file.Close()
	const text = "\x1b[2J\u009b\r\nx"
	line := progress.NewLine(cli.Terminal{File: file})
	line.Show(jobProgress(&client.Peeked{MessageID: "2f", State: client.Leased, Progress: text}))
	line.Show(progress.OfSet(&client.Set{SetCounts: client.SetCounts{Total: 4, Dead: 1}, Open: 3}))
	line.Clear()
	var c cobra.Command
	c.SetOut(cli.Terminal{File: file})
	must(t, new(jobWait).print(&c, &cli.Output{}, &client.Peeked{State: client.Done, Result: text}))
	shown, err := os.ReadFile(file.Name())
	must(t, err)
	for _, want := range []string{
		`job 2f is running: \u001b[2J\u009b\u000d x` + "\x1b[?7h", "[#####---------------] 1 of 4 ended, 1 dead, not sealed", "\r\x1b[K" + `\u001b[2J\u009b\u000d` + "\nx\n",
	} {
		if !strings.Contains(string(shown), want) {
			t.Errorf("the terminal got %q, want %q in it", shown, want)
		}
	}
	if progress.NewLine(file) != nil {
		t.Error("a file gets a line of progress")
	}
}
