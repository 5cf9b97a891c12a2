package client

import (
	"errors"
	"fmt"
	"io"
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

// maxFileBytes is far more than a key or a bundle of all public authorities needs.
const maxFileBytes = 16 << 20

// encoding removes what editors add to ASCII text in UTF-8 and UTF-16: byte-order marks and zero bytes.
var encoding = strings.NewReplacer("\ufeff", "", "\xff\xfe", "", "\xfe\xff", "", "\x00", "")

// readASCII returns the text of a file with a key or with certificates.
func readASCII(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if len(content) > maxFileBytes {
		return "", fmt.Errorf("%s has more than %d MiB: check that it is the right file", path, maxFileBytes>>20)
	}
	return encoding.Replace(string(content)), err
}
