package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/fastqueue/fastqueue/internal/input"
)

// maxConfigMiB limits the size of the configuration file.
const maxConfigMiB = 1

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
	content, err := input.ReadBytes(path, maxConfigMiB)
	switch {
	case errors.Is(err, fs.ErrNotExist) && !chosen:
		return "", nil, nil
	case err != nil:
		return "", nil, fmt.Errorf("configuration file: %w; choose another one with --config", err)
	}
	settings, err = parseConfig(path, content, known)
	return path, settings, err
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
func parseConfig(path string, content []byte, known []string) (map[string]fileSetting, error) {
	documents, wrong := input.YAML(content, maxConfigMiB)
	switch {
	case wrong != nil:
		return nil, fmt.Errorf("%s:%d: %s", path, wrong.Line, wrong.Reason)
	case len(documents) > 1:
		return nil, fmt.Errorf("%s has several YAML documents: use only one", path)
	case len(documents) == 0:
		return nil, nil
	}
	slices.Sort(known)
	settings := map[string]fileSetting{}
	for key, value := range input.Pairs(documents[0]) {
		s, err := settingOf(key, value, known)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, key.Line, err)
		}
		settings[key.Value] = s
	}
	return settings, nil
}

func settingOf(key, value *yaml.Node, known []string) (fileSetting, error) {
	name, s := key.Value, fileSetting{line: key.Line, list: value.Kind == yaml.SequenceNode}
	if IsFlagOnly(name) {
		return s, fmt.Errorf("%s works only on the command line, as --%[1]s: remove this line", name)
	}
	if !slices.Contains(known, name) {
		return s, fmt.Errorf("%q is not a setting%s", name, DidYouMean(name, known))
	}
	nodes := []*yaml.Node{value}
	if s.list {
		nodes = value.Content
	}
	for _, n := range nodes {
		if n.Kind != yaml.ScalarNode || input.IsNull(n) || n.Style&yaml.TaggedStyle != 0 {
			return s, fmt.Errorf("%s needs a value, or a list if the flag can be given several times; leave the line out for the default", name)
		}
		s.values = append(s.values, n.Value)
	}
	return s, nil
}
