package manual

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestEveryPageIsTwoClicksAway checks that the README links to each part of the map, and the map to each page.
func TestEveryPageIsTwoClicksAway(t *testing.T) {
	t.Parallel()
	readme, contents := harness.ReadText(t, "../../README.md"), harness.ReadText(t, "../../docs/README.md")
	parts := anchors(contents)[1:] // without the title
	if len(parts) == 0 {
		t.Fatal("docs/README.md has no parts")
	}
	for _, part := range parts {
		if !strings.Contains(readme, "](docs/README.md#"+part+")") {
			t.Errorf("README.md has no link to docs/README.md#%s", part)
		}
	}

	linked := []string{"README.md"}
	for _, link := range linkPattern.FindAllStringSubmatch(contents, -1) {
		linked = append(linked, link[1])
	}
	pages, err := filepath.Glob("../../docs/*.md")
	must(t, err)
	for _, page := range pages {
		if name := filepath.Base(page); !slices.Contains(linked, name) {
			t.Errorf("docs/README.md has no link to %s: add it to the part in which readers would look", name)
		}
	}
}
