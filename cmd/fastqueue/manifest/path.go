package manifest

import (
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/manifest/files"
	"github.com/fastqueue/fastqueue/internal/input"
)

// Paths is the result of FindFiles.
type Paths = files.Paths

// FindFiles expands folders and wildcards.
func FindFiles(arguments []string) (Paths, error) { return files.Find(arguments, hasSection) }

// hasSection does not parse, so that it also finds files with mistakes. A file that it cannot open is usually a secret.
func hasSection(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	var names []string
	for _, k := range kinds {
		names = append(names, k.section)
	}
	content, _ := io.ReadAll(io.LimitReader(f, maxMiB<<20))
	text, _ := input.Text(content)
	return regexp.MustCompile(`(?m)^[ \t]*(\{(.*,)? *)?["']?(` + strings.Join(names, "|") + `)["']? *:`).MatchString(text)
}
