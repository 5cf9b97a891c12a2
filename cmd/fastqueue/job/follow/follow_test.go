package follow

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestOutputNamesGapsAndAttempts(t *testing.T) {
	var got strings.Builder
	p := outputPrinter{to: &got, attempt: 1}
	for _, chunk := range []client.OutputChunk{
		{Attempt: 1, Text: "\x1b[31mone\r\ntw"}, {Attempt: 1, Text: "o"}, {Attempt: 1, Missing: 2048}, {Attempt: 3, Text: "again"},
	} {
		p.print(chunk)
	}
	p.endLine()
	want := "\x1b[31mone\r\ntwo\nfastqueue: 2.0 KiB of output is missing here\nfastqueue: output of attempt 3\nagain\n"
	if got.String() != want {
		t.Errorf("a pipe gets %q, want %q", got.String(), want)
	}
}

// The result must be the same wherever a chunk ends.
func TestOutputStaysTextInATerminal(t *testing.T) {
	const log = "\x1b[1;32mok\x1b(B\x1b[m login\r\n10%\r\x1b[K20%\n\x1b]0;title\a\x1b[2J\x1b\x1b[0m[31m\n"
	const want = "ok login\n10%\n20%\n" + `\u001b]0;title\u0007\u001b[31m` + "\n"
	for cut := range len(log) {
		file, err := os.Create(filepath.Join(t.TempDir(), "terminal"))
		if err != nil {
			t.Fatal(err)
		}
		p := outputPrinter{to: cli.Terminal{File: file}, attempt: 1}
		p.print(client.OutputChunk{Attempt: 1, Text: log[:cut]})
		p.print(client.OutputChunk{Attempt: 1, Text: log[cut:]})
		file.Close()
		if shown, err := os.ReadFile(file.Name()); err != nil || string(shown) != want {
			t.Errorf("with a cut at %d, the terminal gets %q, want %q; error %v", cut, shown, want, err)
		}
	}
}
