package input

import (
	"bytes"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Secret returns the secret in the content of a file or a variable: its only line that is not
// blank. Spaces in that line stay, because a password can have them. An error completes a sentence
// that begins with the name of the file or variable.
func Secret(content string) (string, error) {
	decoded, err := Decode([]byte(content))
	if err == nil {
		err = Check(string(decoded))
	}
	if err != nil {
		return "", fmt.Errorf("is %w", err)
	}
	lines := strings.FieldsFunc(string(decoded), func(r rune) bool { return r == '\r' || r == '\n' })
	if len(lines) > 1 {
		lines = slices.DeleteFunc(lines, func(line string) bool { return strings.TrimSpace(line) == "" })
	}
	if len(lines) != 1 {
		return "", fmt.Errorf("has %d lines of text, but must contain one line with the secret and nothing else", len(lines))
	}
	return lines[0], nil
}

// ReadPEM returns the content of a PEM file as ReadFile does, and without the indentation that it
// gets in YAML or an email. A file without any PEM block is an error. Errors name the file.
func ReadPEM(path string) ([]byte, error) {
	content, err := ReadFile(path)
	if err != nil {
		return nil, err
	}
	var plain []byte
	for line := range bytes.Lines(content) {
		if line = bytes.TrimSpace(line); len(line) > 0 {
			plain = append(append(plain, line...), '\n')
		}
	}
	plain = bytes.ReplaceAll(plain, []byte("----------BEGIN"), []byte("-----\n-----BEGIN")) // joined files without a last \n
	switch block, _ := pem.Decode(plain); {
	case block != nil:
		return plain, nil
	case len(content) > 1 && content[0] == 0x30 && content[1] > 0x80: // a long sequence of ASN.1
		return nil, fmt.Errorf("%s is in the binary format DER or PKCS #12: convert it to PEM format with openssl", path)
	}
	return nil, fmt.Errorf("%s has no certificate in PEM format, and no key: it needs all lines from -----BEGIN to -----END", path)
}

// KeyPair is tls.X509KeyPair with an error that names an encrypted key.
func KeyPair(certificate, key []byte) (tls.Certificate, error) {
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil && (bytes.Contains(key, []byte("BEGIN ENCRYPTED PRIVATE KEY")) || bytes.Contains(key, []byte("Proc-Type: 4,ENCRYPTED"))) {
		err = errors.New("the private key is encrypted with a passphrase: decrypt it with openssl pkey -in FILE -out NEW_FILE")
	}
	return pair, err
}
