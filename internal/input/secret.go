package input

import (
	"bytes"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Secret returns the secret in the text of a file or a variable: its only line that is not
// blank. Spaces in that line stay, because a password can have them. An error completes a sentence
// that begins with the name of the file or variable.
func Secret(text string) (string, error) {
	if err := Check(text); err != nil {
		return "", fmt.Errorf("is %w", err)
	}
	lines := strings.FieldsFunc(strings.TrimPrefix(text, ByteOrderMark), func(r rune) bool { return r == '\r' || r == '\n' })
	if len(lines) > 1 {
		lines = slices.DeleteFunc(lines, func(line string) bool { return strings.TrimSpace(line) == "" })
	}
	if len(lines) != 1 {
		return "", fmt.Errorf("has %d lines of text, but must contain one line with the secret and nothing else", len(lines))
	}
	return lines[0], nil
}

// pemBegin finds the first lines of blocks, except in comments.
var pemBegin = regexp.MustCompile(`(?m)^[^#\n]*-----BEGIN `)

// ReadPEM returns the Text of a PEM file, whose comments can have any encoding. A file without a
// block is an error, and so is a broken block, which crypto/x509 would skip. Errors name the file.
func ReadPEM(path string) ([]byte, error) {
	content, err := ReadBytes(path, 16)
	if err != nil {
		return nil, err
	}
	text, textErr := Text(content)
	blocks := 0
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		blocks++
	}
	switch {
	case len(pemBegin.FindAllStringIndex(text, blocks+1)) > blocks:
		return nil, fmt.Errorf("%s has an incomplete or indented PEM block: it needs all lines from -----BEGIN to -----END, "+
			"each on a line of its own and without indentation", path)
	case blocks > 0:
		return []byte(text), nil
	case textErr != nil:
		return nil, fmt.Errorf("%s is binary (convert DER or PKCS #12 to PEM format with openssl), or %w", path, ErrNotUTF8)
	}
	return nil, fmt.Errorf("%s has no certificate in PEM format, and no key", path)
}

// KeyPair is tls.X509KeyPair with an error that names an encrypted key.
func KeyPair(certificate, key []byte) (tls.Certificate, error) {
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil && (bytes.Contains(key, []byte("BEGIN ENCRYPTED PRIVATE KEY")) || bytes.Contains(key, []byte("Proc-Type: 4,ENCRYPTED"))) {
		err = errors.New("the private key is encrypted with a passphrase: decrypt it with openssl pkey -in FILE -out NEW_FILE")
	}
	return pair, err
}
