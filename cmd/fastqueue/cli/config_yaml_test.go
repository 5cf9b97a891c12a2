package cli

import (
	"slices"
	"testing"
)

func TestConfigFileTakesValidYAML(t *testing.T) {
	for _, text := range []string{
		"%YAML 1.2\n---\npeers: [a/b]\n...\n",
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
