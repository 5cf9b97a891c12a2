package manifest

import (
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/manifest/files"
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
	content, _ := io.ReadAll(io.LimitReader(f, MaxBytes))
	return regexp.MustCompile(`(?m)^\x{feff}?[ \t]*(\{(.*,)? *)?["']?(` + strings.Join(names, "|") + `)["']? *:`).Match(content)
}
