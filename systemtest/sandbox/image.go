package sandbox

import (
	"debug/elf"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// Image builds the image fastqueue:TAG of a binary with scripts/release_image.sh of a checkout,
// such as "../..". It returns a file for "podman load", and needs buildah.
func Image(t testing.TB, checkout, binary, tag string) string {
	t.Helper()
	Need(t, "buildah")
	file, err := elf.Open(binary)
	harness.Must(t, err)
	defer file.Close()
	if slices.ContainsFunc(file.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP }) {
		t.Fatalf("an image needs a static binary, and %s is not: run the test with scripts/go.sh", binary)
	}

	checkout, err = filepath.Abs(checkout)
	harness.Must(t, err)
	dir := t.TempDir()
	released := filepath.Join(dir, "fastqueue-"+tag+"-linux-"+runtime.GOARCH)
	harness.Must(t, os.Symlink(binary, released))
	harness.Must(t, os.Symlink(filepath.Join(checkout, "LICENSE"), filepath.Join(dir, "LICENSES.txt")))
	script := exec.Command(filepath.Join(checkout, "scripts/release_image.sh"), tag, dir, runtime.GOARCH)
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return released + ".image.tar"
}
