// Package files finds the files that the arguments of apply name, and those that it would overlook.
package files

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// schemaName is the schema for editors, which users keep next to their files.
const schemaName = "apply.schema.json"

// Paths are the files that arguments name.
type Paths struct {
	Files  []string // each one once; - is standard input
	Unread []Skipped
}

// Find expands folders and wildcards. Each must have a file, because a wrong path would otherwise prune its queues.
// hasSection reports whether a file with an unknown extension looks like a manifest.
func Find(arguments []string, hasSection func(path string) bool) (Paths, error) {
	var all Paths
	for _, argument := range arguments {
		matches, err := expand(argument)
		if err != nil {
			return all, err
		}
		for _, path := range matches {
			if path == "-" || !isFolder(path) {
				all.Files = append(all.Files, path)
			} else if err := all.addFolder(path, hasSection); err != nil {
				return all, err
			}
		}
	}
	seen := map[string]bool{}
	isRepeated := func(path string) bool {
		if absolute, err := filepath.Abs(path); err == nil && path != "-" {
			path = absolute
		}
		before := seen[path]
		seen[path] = true
		return before
	}
	all.Files = slices.DeleteFunc(all.Files, isRepeated)
	all.Unread = slices.DeleteFunc(all.Unread, func(s Skipped) bool { return isRepeated(s.Path) })
	return all, nil
}

// expand does what a shell does with a wildcard, because containers and Windows have none that does.
func expand(pattern string) ([]string, error) {
	if _, err := os.Lstat(pattern); err == nil || !strings.ContainsAny(pattern, "*?[") {
		return []string{pattern}, nil
	}
	if strings.Contains(pattern, "**") {
		return nil, fmt.Errorf("%s: ** does not work here: give each level, such as conf/*.yaml and conf/*/*.yaml", pattern)
	}
	matches, err := filepath.Glob(pattern)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", pattern, err)
	}
	matches = slices.DeleteFunc(matches, func(path string) bool {
		return hiddenParts(path) > hiddenParts(pattern) || filepath.Base(path) == schemaName
	})
	if len(matches) == 0 {
		return nil, fmt.Errorf("no file matches %s: correct the path", pattern)
	}
	return matches, nil
}

func hiddenParts(path string) int {
	return strings.Count("/"+filepath.ToSlash(filepath.Clean(path)), "/.")
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func (all *Paths) addFolder(folder string, hasSection func(string) bool) error {
	files, below, others, err := listFolder(folder)
	if err != nil {
		return err
	}
	if len(files) == 0 {
		return fmt.Errorf("the folder %s has no .yaml, .yml or .json file, and subfolders do not count: correct the path", folder)
	}
	all.Files = append(all.Files, files...)
	all.noteSkipped(others, hasSection)
	start, _ := filepath.EvalSymlinks(folder)
	for seen := map[string]bool{start: true}; len(below) > 0; below = below[1:] {
		if target, _ := filepath.EvalSymlinks(below[0]); !seen[target] { // links can form a circle
			seen[target] = true
			files, deeper, others, _ := listFolder(below[0]) // nobody can read lost+found
			for _, path := range files {
				all.Unread = append(all.Unread, Skipped{path, "is in a subfolder", "add the subfolder with -f"})
			}
			all.noteSkipped(others, hasSection)
			below = append(below, deeper...)
		}
	}
	return nil
}

// listFolder follows links and skips hidden names. A mounted ConfigMap has links to files in a hidden folder.
func listFolder(folder string) (files, folders, others []string, _ error) {
	entries, err := os.ReadDir(folder)
	for _, e := range entries {
		switch path := filepath.Join(folder, e.Name()); {
		case strings.HasPrefix(e.Name(), "."), e.Name() == schemaName:
		case isFolder(path):
			folders = append(folders, path)
		case slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(path))):
			files = append(files, path)
		default:
			others = append(others, path)
		}
	}
	return files, folders, others, err
}

// documentOrBackup matches the names of files whose sections are examples or old copies.
var documentOrBackup = regexp.MustCompile(`(?i)^readme|^#.*#$|~$|\.(md|markdown|rst|adoc|example|sample|bak|backup|old|orig|save|swp|tmp)(\.\d+)?$`)

// Skipped is a path in a folder that is not read, but may have entries.
type Skipped struct{ Path, Reason, Advice string }

// noteSkipped looks at paths that have none of the known extensions.
func (all *Paths) noteSkipped(paths []string, hasSection func(string) bool) {
	for _, path := range paths {
		switch info, err := os.Stat(path); {
		case documentOrBackup.MatchString(filepath.Base(path)):
		case err != nil:
			all.Unread = append(all.Unread, Skipped{path, "is a broken link or cannot be reached", "repair or remove it"})
		case info.Mode().IsRegular() && hasSection(path):
			all.Unread = append(all.Unread, Skipped{path, "has a section, but does not end in .yaml, .yml or .json", "rename or remove it"})
		}
	}
}
