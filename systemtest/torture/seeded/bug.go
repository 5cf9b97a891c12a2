package seeded

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Bug is a patch in scripts/seeded_bugs. The comments quote the lines of its description that set the fields.
type Bug struct {
	Name  string   // file name without .patch
	About string   // description on one line
	Finds []string // "Finds: I1, I6": the guarantees that the bug breaks
	// "Faults: a,b": the faults that reveal the bug. Without this line, these are the faults of the short run.
	Faults []string
	Load   string // "Load: handoffs": the load that reveals the bug
	Store  string // "Store: bolt": the log store that contains the bug
	Test   Test   // "Test: ./fsm TestName": a test that must fail, for bugs that the short run cannot reach

	root  string
	files []*filePatch
}

// Test is a test function and the directory of its package, for example "./fsm".
type Test struct {
	Package, Name string
	Flags         string // for the test program, separated by spaces
}

func (t Test) String() string { return t.Name + " in " + t.Package }

func folder(root string) string { return filepath.Join(root, "scripts", "seeded_bugs") }

// List returns all bugs of a checkout, sorted by name.
func List(root string) ([]*Bug, error) {
	paths, err := filepath.Glob(filepath.Join(folder(root), "*.patch"))
	if err != nil {
		return nil, err
	}
	var all []*Bug
	for _, path := range paths {
		b, err := Open(root, strings.TrimSuffix(filepath.Base(path), ".patch"))
		if err != nil {
			return nil, err
		}
		all = append(all, b)
	}
	return all, nil
}

// Open reads the bug with the given name.
func Open(root, name string) (*Bug, error) {
	text, err := os.ReadFile(filepath.Join(folder(root), name+".patch"))
	if err != nil {
		return nil, fmt.Errorf("read seeded bug: %w", err)
	}
	b := &Bug{Name: name, root: root, files: parsePatch(string(text))}
	if len(b.files) == 0 {
		return nil, fmt.Errorf("seeded bug %s changes no file", name)
	}
	var about []string
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "--- ") {
			break
		}
		key, value, _ := strings.Cut(line, " ")
		switch key {
		case "Finds:":
			b.Finds = list(value)
		case "Faults:":
			b.Faults = list(value)
		case "Load:":
			b.Load = value
		case "Store:":
			b.Store = value
		case "Test:":
			b.Test.Package, value, _ = strings.Cut(value, " ")
			b.Test.Name, b.Test.Flags, _ = strings.Cut(value, " ")
		case "":
		default:
			about = append(about, line)
		}
	}
	if len(b.Finds) == 0 && b.Test.Name == "" {
		return nil, fmt.Errorf("seeded bug %s needs a line such as \"Finds: I1\" or \"Test: ./fsm TestName\"", name)
	}
	b.About = strings.Join(about, " ")
	return b, nil
}

func list(text string) []string { return strings.Split(strings.ReplaceAll(text, " ", ""), ",") }

// Found returns the first violation of a guarantee that the bug breaks, or "". Other violations do not count.
func (b *Bug) Found(violations []string) string {
	for _, v := range violations {
		guarantee, _, _ := strings.Cut(v, " ")
		if slices.Contains(b.Finds, guarantee) {
			return v
		}
	}
	return ""
}

// InClient reports whether the bug is in the Go client, which the load uses.
func (b *Bug) InClient() bool {
	return slices.ContainsFunc(b.files, func(f *filePatch) bool { return strings.HasPrefix(f.path, "client/") })
}

// Build builds a program with the bug, for example "./cmd/fastqueue".
func (b *Bug) Build(ctx context.Context, path, program string) error {
	return b.compile(ctx, path, program, "scripts/go.sh", "build")
}

// BuildPatched builds a program with any patch.
func BuildPatched(ctx context.Context, root, patch, path, program string) error {
	text, err := os.ReadFile(patch)
	if err != nil {
		return fmt.Errorf("read patch: %w", err)
	}
	return (&Bug{Name: filepath.Base(patch), root: root, files: parsePatch(string(text))}).Build(ctx, path, program)
}

// RunTest runs the bug's test with the bug and returns the output if the test fails. That means that it finds the bug.
func (b *Bug) RunTest(ctx context.Context) (failure string, err error) {
	dir, err := os.MkdirTemp("", "seeded-test-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	binary := filepath.Join(dir, "test")
	if err := b.compile(ctx, binary, b.Test.Package, "go", "test", "-tags", "long", "-c"); err != nil {
		return "", err
	}
	pattern := "^" + b.Test.Name + "$"
	listed, err := b.command(ctx, b.Test.Package, binary, append(strings.Fields(b.Test.Flags), "-test.list", pattern)...).Output()
	if err != nil || len(listed) == 0 {
		return "", errors.Join(fmt.Errorf("test %s does not exist, or rejects its flags", b.Test), err)
	}
	test := b.command(ctx, b.Test.Package, binary, append(strings.Fields(b.Test.Flags), "-test.run", pattern)...)
	test.Env = append(os.Environ(), "RAPID_NOFAILFILE=true") // its flag would fail every package that does not use rapid
	out, err := test.CombinedOutput()
	if _, failed := errors.AsType[*exec.ExitError](err); failed && ctx.Err() == nil {
		return string(out), nil
	}
	return "", err
}

// command prepares a command that runs in a directory of the checkout.
func (b *Bug) command(ctx context.Context, dir, name string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, name, args...)
	c.Dir = filepath.Join(b.root, dir)
	return c
}

// compile runs a command of go, such as "go build", with the bug.
func (b *Bug) compile(ctx context.Context, path, target string, command ...string) error {
	dir, err := os.MkdirTemp("", "seeded-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	overlay, err := b.writeOverlay(dir)
	if err != nil {
		return fmt.Errorf("seeded bug %s: %w", b.Name, err)
	}
	out, err := b.command(ctx, ".", command[0], append(command[1:], "-overlay", overlay, "-o", path, target)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("build %s with %s: %w\n%s", target, b.Name, err, out)
	}
	return nil
}

// writeOverlay writes the patched files and the JSON file that "go build -overlay" reads.
func (b *Bug) writeOverlay(dir string) (path string, err error) {
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for i, f := range b.files {
		original := filepath.Join(b.root, f.path)
		source, err := os.ReadFile(original)
		if err != nil && !(f.isNew && errors.Is(err, fs.ErrNotExist)) {
			return "", err
		}
		changed, err := f.apply(string(source))
		if err != nil {
			return "", err
		}
		replacement := filepath.Join(dir, fmt.Sprintf("%d.go", i))
		if err := os.WriteFile(replacement, []byte(changed), 0o600); err != nil {
			return "", err
		}
		overlay.Replace[original] = replacement
	}
	text, err := json.Marshal(overlay)
	if err != nil {
		return "", err
	}
	path = filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, text, 0o600)
}
