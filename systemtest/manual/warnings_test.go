package manual

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

var (
	warningRow = regexp.MustCompile("(?m)^\\| `(\\w+)` \\|.*\\| (.+) \\|$")
	sourceFile = regexp.MustCompile(`\.(py|ts|go|java)$`)

	// A code is the first string in a call that reports a mistake. TypeScript also returns codes
	// in the field "risk". A mistake that always fails the attempt asks whether it is silenced.
	reportedCode = regexp.MustCompile(
		`\b(?:(?:[mM]istake|warn|warnLocking|report|isSilenced|_is_silenced)\([^";]{0,80}|risk: )"([a-z]+(?:_[a-z]+)+)"`)
)

// The table in docs/warnings.md must have exactly the codes of each library.
func TestWarningsNameExistingCodes(t *testing.T) {
	t.Parallel()
	rows := warningRow.FindAllStringSubmatch(harness.ReadText(t, "../../docs/warnings.md"), -1)
	if len(rows) == 0 {
		t.Fatal("docs/warnings.md lists no code")
	}
	for library, folders := range map[string][]string{
		"Python":     {"sdk/python/src"},
		"TypeScript": {"sdk/typescript/src"},
		"Go":         {"client"},
		"Java":       {"sdk/java/client/src/main", "sdk/java/spring-boot-starter/src/main"},
	} {
		reported := reportedCodes(t, folders)
		for _, row := range rows {
			code, foundIn := row[1], row[2]
			if foundIn != "all" && !strings.Contains(foundIn, library) {
				continue
			}
			if reported[code] == "" {
				t.Errorf("docs/warnings.md lists %s for %s, which does not report it", code, library)
			}
			delete(reported, code)
		}
		for code, path := range reported {
			t.Errorf("%s reports %s: list it for %s in docs/warnings.md", path, code, library)
		}
	}
}

// reportedCodes maps each code to a source file that reports it.
func reportedCodes(t *testing.T, folders []string) map[string]string {
	t.Helper()
	codes := map[string]string{}
	read := func(path string, _ fs.DirEntry, err error) error {
		if sourceFile.MatchString(path) && !strings.HasSuffix(path, "_test.go") {
			for _, call := range reportedCode.FindAllStringSubmatch(harness.ReadText(t, path), -1) {
				codes[call[1]] = path
			}
		}
		return err
	}
	for _, folder := range folders {
		must(t, filepath.WalkDir(filepath.Join("../..", folder), read))
	}
	return codes
}
