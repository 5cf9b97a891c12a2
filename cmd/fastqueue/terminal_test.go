package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// TestControlCharactersAreEscapedOnTerminals receives a message with escape sequences, once on a
// terminal and once into a file.
func TestControlCharactersAreEscapedOnTerminals(t *testing.T) {
	const attack = "red \x1b[31m, title \x1b]0;x\x07, C1 \u009b2J, \r\n\ttab, größe \U0001F511"
	const shown = `red \u001b[31m, title \u001b]0;x\u0007, C1 \u009b2J, \u000d` + "\n\ttab, größe \U0001F511"
	answer, err := json.Marshal(map[string]any{"Messages": []any{map[string]any{
		"MessageId": "m1", "Body": attack, "Attributes": map[string]string{"\x1b[2J": "\x1bc"}, "ReceiptHandle": "h\x1bc",
	}}})
	if err != nil {
		t.Fatal(err)
	}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(answer) }))
	defer node.Close()
	fixture.WithoutCredentials(t)
	t.Setenv(cli.TokenVariable, "t")
	receive := func(onTerminal bool, flags ...string) string {
		t.Helper()
		f, err := os.Create(filepath.Join(t.TempDir(), "out"))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		root := newRootCommand()
		root.SetArgs(append([]string{"receive", "jobs", "--url", node.URL}, flags...))
		root.SetOut(cli.Protected(f))
		if onTerminal {
			root.SetOut(cli.Terminal{File: f})
		}
		if err := root.ExecuteContext(t.Context()); err != nil {
			t.Error(err)
		}
		b, err := os.ReadFile(f.Name())
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	if got := receive(true); !strings.Contains(got, shown) || strings.ContainsAny(got, "\x1b\x07\r\u009b") {
		t.Errorf("the terminal got %q, want %q in it and no control characters", got, shown)
	}
	if got := receive(false); !strings.Contains(got, attack) {
		t.Errorf("the file got %q, want %q in it", got, attack)
	}
	for _, onTerminal := range []bool{true, false} {
		var got struct{ Messages []client.Delivery }
		if err := json.Unmarshal([]byte(receive(onTerminal, "-o", "json")), &got); err != nil || len(got.Messages) != 1 || got.Messages[0].Body != attack {
			t.Errorf("JSON, terminal %t: got %+v, %v", onTerminal, got, err)
		}
	}
	if w := cli.Unprotected(cli.Terminal{File: os.Stdout}); w != io.Writer(os.Stdout) {
		t.Errorf("a job writes to %v, want the terminal itself", w)
	}
}
