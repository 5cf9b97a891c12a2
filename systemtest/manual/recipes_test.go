package manual

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// The recipes of CONTRIBUTING.md say which test notices a forgotten step.
func TestRecipesNameExistingTests(t *testing.T) {
	t.Parallel()
	var tests strings.Builder
	for _, folder := range []string{"client", "cmd", "fsm", "httpd", "systemtest"} {
		must(t, filepath.WalkDir(filepath.Join("../..", folder), func(path string, _ fs.DirEntry, err error) error {
			if strings.HasSuffix(path, "_test.go") {
				tests.WriteString(harness.ReadText(t, path))
			}
			return err
		}))
	}
	_, recipes, _ := strings.Cut(harness.ReadText(t, "../../CONTRIBUTING.md"), "\n## Adding things\n")
	names := regexp.MustCompile("`(Test\\w+)`").FindAllStringSubmatch(recipes, -1)
	if len(names) == 0 {
		t.Fatal("CONTRIBUTING.md names no test")
	}
	for _, name := range names {
		if !strings.Contains(tests.String(), "func "+name[1]+"(") {
			t.Errorf("CONTRIBUTING.md names %s, which does not exist", name[1])
		}
	}
}
