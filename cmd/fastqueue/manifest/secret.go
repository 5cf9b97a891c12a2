package manifest

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/fastqueue/fastqueue/internal/input"
)

// A file names the variable or the file with a secret, in the fields NAME_env and NAME_file. Errors avoid their values, which
// may be the secret itself.

var (
	variableName = regexp.MustCompile(`^[A-Za-z_]\w*$`)
	usualName    = regexp.MustCompile(`^[A-Z]+(_[A-Z0-9]+)+$`) // no password looks like this
)

// absentError says that a secret was not given.
type absentError struct{ error }

func secretFields(name, what string) []field {
	return []field{
		{name: name + "_env", ownRule: true, help: "The name of the environment variable with " + what + "."},
		{name: name + "_file", ownRule: true, help: "The path of the file with " + what + ". A relative path begins in the directory of this file."},
	}
}

func checkSecretFields(e *entry, name string) error {
	_, inVariable := e.object[name+"_env"]
	_, inFile := e.object[name+"_file"]
	switch {
	case inVariable && inFile:
		return fmt.Errorf("%s_file and %[1]s_env exclude each other: remove one", name)
	case inVariable && !variableName.MatchString(e.text(name+"_env")):
		return fmt.Errorf("%s_env must be the name of a variable, without $, and not the secret itself", name)
	}
	return nil
}

// secret returns a secret and the line that refers to it. An error completes a sentence.
func (p *planner) secret(e *entry, name string) (secret string, at position, err error) {
	var content, source string
	switch variable, path := e.text(name+"_env"), e.text(name+"_file"); {
	case variable != "":
		at, source, content = e.at(name+"_env"), "the variable of "+name+"_env", p.Getenv(variable)
		if usualName.MatchString(variable) {
			source = "the variable " + variable
		}
		if strings.TrimSpace(content) == "" {
			return "", at, absentError{fmt.Errorf("%s is not set", source)}
		}
	case path != "":
		at, source = e.at(name+"_file"), "the file of "+name+"_file"
		if !filepath.IsAbs(path) {
			path = filepath.Join(e.dir, path)
		}
		content, err = input.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			return "", at, absentError{fmt.Errorf("%s does not exist", source)}
		} else if err != nil {
			return "", at, errors.New(strings.ReplaceAll(err.Error(), path, source))
		}
	default:
		return "", e.start, absentError{fmt.Errorf("it has no %s_env or %[1]s_file", name)}
	}
	if secret, err = input.Secret(content); err != nil {
		return "", at, fmt.Errorf("%s %w", source, err)
	}
	return secret, at, nil
}
