package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"

	"github.com/fastqueue/fastqueue/internal/input"
)

// maxConfigBytes limits the size of the configuration file.
const maxConfigBytes = 1 << 20

// fileSetting is one line of the configuration file.
type fileSetting struct {
	values []string
	list   bool // the file has a list, maybe with one value
	line   int
}

// readConfigFile reads the named file, that of FASTQUEUE_CONFIG, or the user's own if it exists.
// The file is flat YAML, and its keys are flags of any command.
func readConfigFile(named string, known []string) (path string, settings map[string]fileSetting, err error) {
	path, chosen := configPath(named)
	if path == "" {
		return "", nil, nil
	}
	if !FileExists(path) {
		if path, err = ExpandHome(strings.TrimRight(path, "\r\n")); err != nil {
			return "", nil, fmt.Errorf("configuration file: %w", err)
		}
	}
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && !chosen:
		return "", nil, nil
	case err != nil:
		return "", nil, fmt.Errorf("configuration file: %w; choose another one with --config", err)
	case info.Size() > maxConfigBytes:
		return "", nil, fmt.Errorf("configuration file %s has %d bytes, and the limit is %d", path, info.Size(), maxConfigBytes)
	}
	b, err := input.ReadFile(path)
	if err != nil {
		return "", nil, fmt.Errorf("configuration file: %w; choose another one with --config", err)
	}
	if settings, err = parseConfig(path, b, known); err != nil {
		if before, _, found := strings.Cut(string(b), "\u00a0"); found {
			err = fmt.Errorf("%w; line %d has a no-break space: replace it with a plain space", err, 1+strings.Count(before, "\n"))
		}
		return path, nil, err
	}
	for _, s := range settings { // the parser replaces what is not UTF-8, which does no harm in comments
		if !utf8.Valid(b) && strings.ContainsRune(strings.Join(s.values, ""), utf8.RuneError) {
			return path, nil, fmt.Errorf("%s:%d: the value is %w", path, s.line, input.ErrNotUTF8)
		}
	}
	return path, settings, nil
}

// configPath returns the path of the configuration file, and whether the user has chosen it.
func configPath(named string) (path string, chosen bool) {
	if named != "" {
		return named, true
	}
	if path := os.Getenv(ConfigVariable); strings.TrimSpace(path) != "" {
		return path, true
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", false // a process without a home directory has no file
	}
	return filepath.Join(dir, "fastqueue", "config.yaml"), false
}

// parseConfig reads the settings of a file. It leaves numbers and times as text for the flags.
func parseConfig(path string, b []byte, known []string) (map[string]fileSetting, error) {
	file, err := parser.ParseBytes([]byte(input.SimplifyYAML(string(b))), 0)
	if err != nil {
		return nil, fmt.Errorf("%s is not YAML: %s", path, yaml.FormatError(err, false, false))
	}
	slices.Sort(known)
	settings := map[string]fileSetting{}
	documents := 0
	for _, document := range file.Docs {
		if document.Body == nil || document.Body.Type() == ast.CommentType || document.Body.Type() == ast.NullType {
			continue
		}
		if documents++; documents > 1 {
			return nil, fmt.Errorf("%s has several YAML documents: use only one", path)
		}
		body, ok := document.Body.(*ast.MappingNode)
		if !ok {
			return nil, fmt.Errorf("%s:%d: use lines of the form \"name: value\"", path, lineOf(document.Body))
		}
		for _, entry := range body.Values {
			if err := addSetting(settings, path, entry, known); err != nil {
				return nil, err
			}
		}
	}
	return settings, nil
}

func addSetting(settings map[string]fileSetting, path string, entry *ast.MappingValueNode, known []string) error {
	key, line := entry.Key.GetToken().Value, lineOf(entry.Key)
	if IsFlagOnly(key) {
		return fmt.Errorf("%s:%d: %s works only on the command line, as --%s: remove this line", path, line, key, key)
	}
	if !slices.Contains(known, key) {
		return fmt.Errorf("%s:%d: %q is not a setting%s", path, line, key, DidYouMean(key, known))
	}
	s := fileSetting{line: line}
	nodes := []ast.Node{entry.Value}
	if sequence, ok := entry.Value.(*ast.SequenceNode); ok {
		s.list, nodes = true, sequence.Values
	}
	for _, node := range nodes {
		value, ok := scalar(node)
		if !ok {
			return fmt.Errorf("%s:%d: %s needs a value, or a list if the flag can be given several times; leave the line out for the default",
				path, line, key)
		}
		s.values = append(s.values, value)
	}
	settings[key] = s
	return nil
}

// scalar returns the text of a plain or quoted value.
func scalar(node ast.Node) (string, bool) {
	switch v := node.(type) {
	case *ast.StringNode:
		return v.Value, true
	case *ast.LiteralNode:
		return v.Value.Value, true
	case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.InfinityNode, *ast.NanNode:
		return node.GetToken().Value, true
	}
	return "", false
}

func lineOf(node ast.Node) int { return node.GetToken().Position.Line }
