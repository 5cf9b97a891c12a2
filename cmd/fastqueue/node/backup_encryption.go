package node

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"filippo.io/age"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/internal/input"
)

// recipientFlag has the same name for nodes and for "fastqueue backup", so that one setting encrypts all backups.
const recipientFlag = "backup-recipient"

// The beginnings of the keys of age.
const (
	publicKeyPrefix = "age1"
	secretKeyPrefix = "AGE-SECRET-KEY-"
)

func addRecipientFlag(f *pflag.FlagSet, values *[]string) {
	f.StringSliceVar(values, recipientFlag, nil, "public key of age (age1...) for which backups are encrypted, or a file with such keys; give several, and each one can restore")
}

// readRecipients returns the public keys in the values of --backup-recipient.
func readRecipients(values []string) (all []age.Recipient, err error) {
	for _, value := range values {
		some, err := recipientsOf(strings.TrimSpace(value))
		if err != nil {
			return nil, fmt.Errorf("--%s: %w", recipientFlag, err)
		}
		all = append(all, some...)
	}
	if values != nil && len(all) == 0 { // such as the value of a variable that is not set
		return nil, fmt.Errorf("--%s is empty: give a public key, or leave the flag out for backups without encryption", recipientFlag)
	}
	if len(all) > 0 {
		if _, err := age.Encrypt(io.Discard, all...); err != nil {
			return nil, fmt.Errorf("--%s: %w", recipientFlag, err)
		}
	}
	return all, nil
}

// recipientsOf reads a key or a file. Its errors never show a secret key.
func recipientsOf(value string) (_ []age.Recipient, err error) {
	keys, where := value, "the value"
	if !hasSecretKey(value) && !isSSHKey(value) && (!strings.HasPrefix(value, publicKeyPrefix) || strings.ContainsAny(value, "./")) {
		if keys, err = readKeys(value); err != nil {
			return nil, fmt.Errorf("%w: give a public key (age1...) or a file with such keys", err)
		}
		where = value
	}
	if hasSecretKey(keys) {
		return nil, fmt.Errorf(`%s has a secret key, which only a restore needs: give the public key, which "age-keygen -y FILE" prints`, where)
	}
	//lint:ignore SA1019 Users have X25519 keys, which its successor rejects.
	recipients, err := age.ParseRecipients(strings.NewReader(keys))
	if err != nil {
		return nil, keyError(where, "public keys (age1...)", keys, err)
	}
	return recipients, nil
}

// readIdentities returns the secret keys in the file of --identity-file, if there is one.
func readIdentities(path string) ([]age.Identity, error) {
	if path == "" {
		return nil, nil
	}
	if hasSecretKey(path) {
		return nil, errors.New("--identity-file has a secret key: give the name of the file with this key")
	}
	keys, err := readKeys(path)
	if err != nil {
		return nil, fmt.Errorf("--identity-file: %w", err)
	}
	identities, err := age.ParseIdentities(strings.NewReader(keys))
	if err != nil {
		return nil, fmt.Errorf("--identity-file: %w", keyError(path, "secret keys ("+secretKeyPrefix+"...)", keys, err))
	}
	return identities, nil
}

// readKeys returns the lines of a file without the spaces around them.
func readKeys(path string) (string, error) {
	path, err := cli.ExpandHome(path)
	if err != nil {
		return "", err
	}
	content, err := input.ReadFile(path)
	var keys strings.Builder
	for line := range strings.Lines(content) {
		keys.WriteString(strings.TrimSpace(line) + "\n")
	}
	return keys.String(), err
}

func hasSecretKey(text string) bool { return strings.Contains(strings.ToUpper(text), secretKeyPrefix) }

func isSSHKey(text string) bool {
	return strings.HasPrefix(text, "ssh-") && strings.Contains(text, " AAAA") || strings.HasPrefix(text, "-----BEGIN OPENSSH")
}

// keyError says why a text does not have the wanted keys.
func keyError(where, wanted, text string, cause error) error {
	switch {
	case isSSHKey(text):
		return fmt.Errorf(`%s has an SSH key, which is not supported: create a key with "age-keygen"`, where)
	case strings.HasPrefix(text, "age-encryption.org/"), strings.HasPrefix(text, "-----BEGIN AGE"):
		return fmt.Errorf("%s is itself encrypted: decrypt it with \"age --decrypt\" first", where)
	}
	return fmt.Errorf("%s must have %s, as \"age-keygen\" creates them: %w", where, wanted, cause)
}
