package client

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// errSameKey means that a request needs no second attempt, because the file still has the rejected credential.
var errSameKey = errors.New("the file of the API key or token has not changed since it was rejected")

// reload reads the file again. The last key stays while the file is being replaced, and if it is a pipe, which can be read only once.
func (s *session) reload() {
	if info, err := os.Stat(s.file); err != nil || !info.Mode().IsRegular() {
		return
	}
	if key, err := readKey(s.file); err == nil {
		s.keep(key)
	}
}

// followFile gives a call the current credential of the file for its next attempt, if that is safe.
func (s *session) followFile(r *call) {
	if s.file == "" || r.token == "" {
		return
	}
	s.reload()
	if token := s.token(); r.canUse(token) {
		r.token = token
	}
}

// readKey returns the API key or token in a file. Errors never quote its content.
func readKey(path string) (string, error) {
	content, err := readASCII(path)
	if err != nil {
		return "", err
	}
	key := strings.TrimSpace(content)
	if key == "" || strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", fmt.Errorf("%s must contain one line with an API key or token, and nothing else. Save it as UTF-8", path)
	}
	return key, nil
}
