package node

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/internal/input"
)

// warnOfForeignFiles logs a warning if the directory for a new node has other files, which may be a
// typing error. It is not an error, because operators may store files there.
func warnOfForeignFiles(log hclog.Logger, dir string) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return // it does not exist yet, or Open returns an error
	}
	var foreign []string
	for _, e := range entries {
		if e.Name() == "node.json" {
			return
		}
		if !slices.Contains(ownFiles(), e.Name()) {
			foreign = append(foreign, e.Name())
		}
	}
	if len(foreign) > 0 {
		log.Warn("the data directory of this new node has unknown files; the node ignores them, but check --data-dir",
			"directory", dir, "files", foreign[:min(len(foreign), 5)], "count", len(foreign))
	}
}

// ownFiles returns the files that a node may leave before it is a member.
func ownFiles() []string {
	return []string{"founding", "members.json", JoinTokenFile, cli.AdminPasswordFile, cli.LocalSecretFile, "lost+found"}
}

// withDirectoryHint adds advice to the error for a data directory that is not writable.
func withDirectoryHint(err error, dir string) error {
	if _, aboutFile := errors.AsType[*fs.PathError](err); !aboutFile {
		return err
	}
	switch {
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%w: the file system of --data-dir %s is read-only: mount it writable or choose another directory", err, dir)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w: the user of this process (uid %[3]d) cannot write to --data-dir %[2]s: change its owner or choose another directory", err, dir, os.Getuid())
	}
	return err
}

// CheckDataDir returns an error for a --data-dir that is not a directory, or whose file system has
// no space at all.
func CheckDataDir(dir string) error {
	switch info, err := os.Stat(dir); {
	case errors.Is(err, syscall.ENOTDIR):
		return fmt.Errorf("--data-dir %s: a part of the path is a file: choose another directory", dir)
	case err == nil && !info.IsDir():
		return fmt.Errorf("--data-dir %s is not a directory: choose another one, which the node creates if it does not exist", dir)
	}
	if _, total, err := cluster.DiskSpace(dir); err == nil && total == 0 {
		return fmt.Errorf("--data-dir %s: the size of this file system is 0: choose a directory on a disk", dir)
	}
	return nil // Open returns other errors
}

const JoinTokenFile = "join-token"

// founding returns the secrets of a new cluster: those of the environment, or random ones, which it
// writes to the data directory.
func founding(dataDir string) (cluster.BootstrapOptions, error) {
	// Check both before writing a file. Otherwise a failed start could leave a file that the next
	// start contradicts.
	if err := CheckGivenSecrets(); err != nil {
		return cluster.BootstrapOptions{}, err
	}
	token, err := Secret(cli.JoinTokenVariable, filepath.Join(dataDir, JoinTokenFile), transport.NewJoinToken)
	if err != nil {
		return cluster.BootstrapOptions{}, err
	}
	password, err := Secret(cli.AdminVariable, filepath.Join(dataDir, cli.AdminPasswordFile), NewPassword)
	if err != nil {
		return cluster.BootstrapOptions{}, err
	}
	hash, err := auth.NewHasher().Hash(context.Background(), netip.Addr{}, password)
	if err != nil {
		return cluster.BootstrapOptions{}, fmt.Errorf("hash of the admin password: %w", err)
	}
	return cluster.BootstrapOptions{JoinToken: token, AdminName: cli.AdminName, AdminPasswordHash: hash, RandomJobIDs: true}, nil
}

// CheckGivenSecrets returns an error for invalid secrets in the environment.
func CheckGivenSecrets() error {
	if token := cli.SecretOfVariable(cli.JoinTokenVariable); token != "" {
		if _, err := transport.JoinKey(token); err != nil {
			return cli.Usage(fmt.Errorf("%s: %w", cli.JoinTokenVariable, err))
		}
	}
	password, err := cli.PasswordOfVariable(cli.AdminVariable)
	if password != "" {
		if err := auth.CheckPassword(password); err != nil {
			return cli.Usage(fmt.Errorf("%s: %w", cli.AdminVariable, err))
		}
	}
	return err
}

// Secret returns a secret from the environment, from the file of an earlier start, or a new one.
// The environment replaces the file.
func Secret(variable, path string, random func() string) (string, error) {
	if value := cli.SecretOfVariable(variable); value != "" {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", fmt.Errorf("remove outdated secret: %w", err)
		}
		return value, nil
	}
	text, err := input.ReadFile(path)
	if err == nil {
		return strings.TrimSpace(text), nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("read secret: %w", err)
	}
	value := random()
	return value, cluster.WriteFile(path, []byte(value+"\n"))
}

func NewPassword() string {
	b := make([]byte, 18)
	rand.Read(b)
	return base64.RawURLEncoding.EncodeToString(b)
}

// joinToken returns the join token from a flag, a file or the environment.
func joinToken(flag, file string) (string, error) {
	switch {
	case flag != "" && file != "":
		return "", cli.Usage(errors.New("--token and --token-file are both set: give only one of them"))
	case flag != "":
		return flag, nil
	case file != "":
		return cli.SecretOf("--token-file", file)
	}
	if token := cli.SecretOfVariable(cli.JoinTokenVariable); token != "" {
		return token, nil
	}
	return "", cli.Usage(fmt.Errorf("the join token is missing: give it with --token-file or %s; the first node has it in the file %s of its data directory", cli.JoinTokenVariable, JoinTokenFile))
}
