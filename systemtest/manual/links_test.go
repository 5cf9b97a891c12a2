package manual

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

var (
	linkPattern    = regexp.MustCompile(`\]\(([^)\s#]*)#?([^)\s]*)\)`)
	pathPattern    = regexp.MustCompile("`((?:auth|client|cluster|cmd|deploy|docs|fsm|httpd|scripts|systemtest)/[^` *]*)`")
	headingPattern = regexp.MustCompile(`(?m)^#+ (.*)$|<a id="([^"]+)">`)
	mentionPattern = regexp.MustCompile(`\b((?:docs|sdk)/[\w/-]+\.md)(?:#([\w-]+))?`)
)

// TestDocumentsNameExistingFiles follows the links in all documents, and looks for the files and folders that they name.
func TestDocumentsNameExistingFiles(t *testing.T) {
	t.Parallel()
	var documents []string
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/decisions/*.md", "docs/examples/*/*.md", "deploy/*.md", "scripts/*/*.md", "sdk/*.md", "sdk/*/README.md", "client/*.md", "systemtest/*/*.md"} {
		found, err := filepath.Glob(filepath.Join("../..", pattern))
		if err != nil {
			t.Fatal(err)
		}
		documents = append(documents, found...)
	}
	for _, document := range documents {
		text := harness.ReadText(t, document)
		for _, link := range linkPattern.FindAllStringSubmatch(text, -1) {
			if strings.HasPrefix(link[1], "http") {
				continue
			}
			target := document
			if link[1] != "" {
				target = filepath.Join(filepath.Dir(document), link[1])
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: %v", document, err)
			} else if link[2] != "" && !slices.Contains(anchors(harness.ReadText(t, target)), link[2]) {
				t.Errorf("%s: %s has no heading for #%s", document, target, link[2])
			}
		}
		for _, path := range pathPattern.FindAllStringSubmatch(text, -1) {
			if _, err := os.Stat(filepath.Join("../..", path[1])); err != nil {
				t.Errorf("%s: %v", document, err)
			}
		}
	}
}

// TestCodeNamesExistingPages looks for each page and anchor of the manual that the program, the libraries and deploy name.
func TestCodeNamesExistingPages(t *testing.T) {
	t.Parallel()
	texts := map[string]string{}
	for _, folder := range []string{"auth", "client", "cluster", "cmd", "deploy", "fsm", "httpd", "internal", "sdk/go", "sdk/python/src", "sdk/typescript/src"} {
		must(t, filepath.WalkDir(filepath.Join("../..", folder), func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() && !strings.HasSuffix(path, ".pyc") && !strings.Contains(path, "testdata") {
				texts[path] = harness.ReadText(t, path)
			}
			return err
		}))
	}
	found := 0
	for path, text := range texts {
		for line := range strings.Lines(text) {
			if !strings.Contains(line, ".md") { // much faster than the pattern
				continue
			}
			for _, mention := range mentionPattern.FindAllStringSubmatch(line, -1) {
				found++
				if page, err := os.ReadFile(filepath.Join("../..", mention[1])); err != nil {
					t.Errorf("%s: %v", path, err)
				} else if mention[2] != "" && !slices.Contains(anchors(string(page)), mention[2]) {
					t.Errorf("%s: %s has no heading for #%s", path, mention[1], mention[2])
				}
			}
		}
	}
	if found < 30 {
		t.Errorf("found %d mentions, but the alerts alone have more", found)
	}
}

// anchors returns the names that GitHub gives to the headings of a document.
func anchors(document string) []string {
	var names []string
	for _, heading := range headingPattern.FindAllStringSubmatch(document, -1) {
		name := regexp.MustCompile(`[^\w\- ]`).ReplaceAllString(strings.ToLower(heading[1]+heading[2]), "")
		names = append(names, strings.ReplaceAll(name, " ", "-"))
	}
	return names
}
