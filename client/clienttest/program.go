package clienttest

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
)

const module = "github.com/fastqueue/fastqueue"

// program returns the path of the program fastqueue.
func program() (string, error) {
	if path, err := exec.LookPath("fastqueue"); err == nil {
		return path, nil
	}
	path, err := buildOnce()
	if err != nil {
		return "", fmt.Errorf(`the program fastqueue is not in the PATH. Run "go install ./cmd/fastqueue" in a copy of %s, `+
			"and add $(go env GOPATH)/bin to the PATH. Building it here has failed: %w", module, err)
	}
	return path, nil
}

var buildOnce = sync.OnceValues(build)

// build builds the program in the directory of its own module, because the go.sum of the test lacks the modules of the server.
func build() (string, error) {
	source, err := output(exec.Command("go", "list", "-m", "-f", "{{.Dir}}", module))
	if err != nil {
		return "", err
	}
	if source == "" {
		return "", errors.New("a vendor directory does not contain the server")
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(cache, "fastqueue", "clienttest", fmt.Sprintf("%.8x", sha256.Sum256([]byte(source))), "fastqueue")
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return "", err
	}
	// The tests of other packages may run or build the program at the same time, so it is replaced in one step.
	next := path + "." + rand.Text()
	defer os.Remove(next)
	// Unlike go build, go run caches the linked program, which saves several seconds.
	cmd := exec.Command("go", "run", "-mod=readonly", "-exec", "cp", "./cmd/fastqueue", next)
	cmd.Dir = source
	cmd.Env = append(cmd.Environ(), "GOWORK=off")
	if _, err := output(cmd); err != nil {
		return "", err
	}
	return path, os.Rename(next, path)
}

// output runs a command. Its error includes what the command has complained about.
func output(cmd *exec.Cmd) (string, error) {
	var complaint strings.Builder
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, &complaint)
	}
	return strings.TrimSpace(string(out)), nil
}
