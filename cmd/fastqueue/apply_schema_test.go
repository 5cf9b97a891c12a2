package main

import (
	"os"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/manifest"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// TestReferenceSchema compares the JSON schema for editors with the code. -rewrite writes it.
func TestReferenceSchema(t *testing.T) {
	helps := map[string]string{"paused": "true pauses the queue. Only an operator resumes it."}
	for _, s := range setting.All {
		if f := command(t, "queue create").Flag(strings.ReplaceAll(s.Name, "_", "-")); f != nil {
			helps[s.Name] = strings.ToUpper(f.Usage[:1]) + strings.ReplaceAll(f.Usage[1:], "--", "") + "."
		}
	}
	want := manifest.Schema(helps)
	if *rewrite {
		must(t, os.WriteFile("../../docs/apply.schema.json", want, 0o644))
	}
	if fixture.RepositoryFile(t, "docs/apply.schema.json") != string(want) {
		t.Error("docs/apply.schema.json is outdated: run go test ./cmd/fastqueue -run TestReference -rewrite")
	}
	if strings.Contains(string(want), `"description": ""`) {
		t.Error("a field has no description")
	}
}
