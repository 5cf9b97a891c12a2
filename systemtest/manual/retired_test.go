package manual

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// Programs can still name these options, so an example with one of them passes all other tests.
var retiredOption = regexp.MustCompile("(?i)edition(s\\b|[ =:(]+[12]\\b|`)|`workflow`|--workflow|app-?defaults")

func TestOnlyTheUpgradePageNamesRetiredOptions(t *testing.T) {
	t.Parallel()
	for _, pattern := range []string{"README.md", "docs/*.md", "docs/decisions/*.md", "docs/examples/*/[^.]*.*", "sdk/*.md", "sdk/*/README.md", "client/README.md"} {
		pages, err := filepath.Glob(filepath.Join("../..", pattern))
		must(t, err)
		if len(pages) == 0 {
			t.Errorf("no file matches %s", pattern)
		}
		for _, page := range pages {
			if filepath.Base(page) == "upgrading.md" {
				continue
			}
			for line := range strings.Lines(harness.ReadText(t, page)) {
				if found := retiredOption.FindString(line); found != "" {
					t.Errorf("%s has %q: only the changelog and docs/upgrading.md may say that", page, found)
				}
			}
		}
	}
}
