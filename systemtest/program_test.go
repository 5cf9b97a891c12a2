package systemtest

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/fastqueue/fastqueue/cmd/torture/nodes"
)

// What users and their scripts know of the program. The values are repeated here, so that a change fails a test.
const (
	exitFailed      = 1
	exitUsage       = 2
	exitNotFound    = 3
	exitDenied      = 4
	exitUnavailable = 5
	exitConflict    = 6
	exitPartly      = 7

	adminName           = "admin"
	adminVariable       = "FASTQUEUE_ADMIN_PASSWORD"
	newPasswordVariable = "FASTQUEUE_NEW_PASSWORD"
	defaultDataDir      = "fastqueue-data"
	adminPasswordFile   = "admin-password"
	localSecretFile     = "local-secret"
	loginFile           = "login.json"
)

// program builds the program once and returns its path.
var program func() (string, error)

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "fastqueue-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer os.RemoveAll(dir)
	program = sync.OnceValues(func() (string, error) {
		if err := dependOnSources(); err != nil {
			return "", err
		}
		path := filepath.Join(dir, "fastqueue")
		return path, nodes.Build(context.Background(), path)
	})
	m.Run()
}

// dependOnSources lists the directories of the repository. "go test" does not know that these tests build the program, but it
// discards a cached result when a file changes in a directory that a test has listed.
func dependOnSources() error {
	for _, folder := range []string{"auth", "client", "cluster", "cmd", "fsm", "httpd"} {
		if err := filepath.WalkDir(filepath.Join("..", folder), func(_ string, _ fs.DirEntry, err error) error { return err }); err != nil {
			return err
		}
	}
	_, err := os.Stat("../go.sum")
	return err
}

// plainBinary returns the program as it is.
func plainBinary(t *testing.T) string {
	t.Helper()
	path, err := program()
	must(t, err)
	return path
}
