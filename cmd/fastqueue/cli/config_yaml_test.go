package cli

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"
)

func TestStopSignalEndsTheWaitForAConfigFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(path, 0o600))
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		if writer, err := os.OpenFile(path, os.O_WRONLY, 0); err == nil { // returns when the command reads
			context.AfterFunc(t.Context(), func() { writer.Close() })
		}
		stop()
	}()
	c := &cobra.Command{}
	c.Flags().String(ConfigFlag, path, "")
	c.SetContext(ctx)
	if _, err := LoadConfiguration(c); err == nil || !strings.Contains(err.Error(), "stopped") {
		t.Errorf("got %v", err)
	}
}

func TestLargeFilesAreRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "dump.bin")
	must(t, os.WriteFile(path, nil, 0o600))
	must(t, os.Truncate(path, 4<<30)) // takes no space
	_, secretErr := SecretOf("--api-key-file", path)
	_, _, configErr := readConfigFile(path, nil)
	_, authorityErr := (&trust{caFile: path}).TLSConfig()
	for _, err := range []error{secretErr, configErr, authorityErr} {
		if err == nil || !strings.Contains(err.Error(), "dump.bin has more than") {
			t.Errorf("got %v", err)
		}
	}
}

func TestConfigFileTakesValidYAML(t *testing.T) {
	for _, text := range []string{
		"# a header\n---\npeers: [a/b]\n...\n",
		"log-level: info\n\t\npeers:\n \t# the first one\n\t\n  - a/b\n\t",
		"---\n# a header\n---\npeers: a/b\n---\n",
		"{\n\t\n\t\"peers\": [\"a\\/b\"]\n}",
	} {
		settings, err := parseConfig("c.yaml", []byte(text), []string{"log-level", "peers"})
		if got := settings["peers"]; err != nil || !slices.Equal(got.values, []string{"a/b"}) || got.line < 3 {
			t.Errorf("%q: got %v and the error %v", text, got, err)
		}
	}
}
