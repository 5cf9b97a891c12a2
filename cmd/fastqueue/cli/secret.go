package cli

import (
	"fmt"
	"os"
	"strings"

	"github.com/fastqueue/fastqueue/internal/input"
)

// SecretOf reads a secret from a file with one line.
func SecretOf(flag, path string) (string, error) {
	text, err := input.ReadFile(path)
	if err != nil {
		return "", Usage(fmt.Errorf("%s: %w", flag, err))
	}
	secret, err := input.Secret(text)
	if err != nil {
		return "", Usage(fmt.Errorf("%s %s: the file %w", flag, path, err))
	}
	return secret, nil
}

// SecretOfVariable reads a variable as SecretOf reads a file. What no such file may contain stays as
// it is, because a join token can have several lines.
func SecretOfVariable(name string) string {
	value := os.Getenv(name)
	if secret, err := input.Secret(value); err == nil {
		return secret
	}
	if strings.TrimSpace(value) == "" {
		return ""
	}
	return value
}

// keyOfVariable returns the API key or token in a variable, or nothing.
func keyOfVariable(name string) (string, error) {
	value := SecretOfVariable(name)
	if value == "" {
		return "", nil
	}
	if _, err := input.Secret(value); err != nil {
		return "", Usage(fmt.Errorf("$%s %w", name, err))
	}
	return asKey("$"+name, value)
}

// asKey removes the spaces around an API key or token, and rejects what no HTTP header can hold.
func asKey(source, secret string) (string, error) {
	key := strings.TrimSpace(secret)
	if i := strings.IndexFunc(key, func(r rune) bool { return r <= ' ' || r > '~' }); i >= 0 {
		return "", Usage(fmt.Errorf("%s: character %d is a space or not visible ASCII: give only the key or token", source, i+1))
	}
	return key, nil
}

// PasswordOfVariable returns the password in a variable, or nothing.
func PasswordOfVariable(name string) (string, error) {
	password := SecretOfVariable(name)
	if password == "" {
		return "", nil
	}
	if err := input.Check(password); err != nil {
		return "", Usage(fmt.Errorf("$%s is %w", name, err))
	}
	return password, nil
}
