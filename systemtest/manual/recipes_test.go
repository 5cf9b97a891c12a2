package manual

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// The recipes of ARCHITECTURE.md say which test notices a forgotten step.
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
	names := regexp.MustCompile("`(Test\\w+)`").FindAllStringSubmatch(harness.ReadText(t, "../../ARCHITECTURE.md"), -1)
	if len(names) == 0 {
		t.Fatal("ARCHITECTURE.md names no test")
	}
	for _, name := range names {
		if !strings.Contains(tests.String(), "func "+name[1]+"(") {
			t.Errorf("ARCHITECTURE.md names %s, which does not exist", name[1])
		}
	}
}
