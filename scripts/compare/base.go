package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
)

// base is this program with the Go client of another commit of FastQueue. It is another process,
// because one program cannot contain two versions of the client.
type base struct{ program string }

// newBase builds the counterpart of a FastQueue system from --base and --base-program.
func newBase(ctx context.Context, o *options, of contender, work string) (c contender, err error) {
	if work, err = os.MkdirTemp(work, "base-"); err != nil {
		return c, err
	}
	source, err := baseSource(ctx, o, work)
	if err != nil {
		return c, err
	}
	usual := of.system.(*fastQueue)
	f := &fastQueue{ports: usual.ports, size: nodes, logStore: usual.logStore}
	c = contender{name: of.name + baseSuffix, title: of.title + ", base", system: f}
	if _, err := f.prepare(ctx, o, source, o.baseProgram, work); err != nil {
		return c, err
	}
	c.release = filepath.Base(cmp.Or(o.base, o.baseProgram))
	usesGo := slices.ContainsFunc(shapesOf(o.shapes), func(s shape) bool { return s.library == "" })
	if o.base != "" && usesGo {
		c.base, err = buildBase(ctx, source, work)
	}
	return c, err
}

// baseSource returns the source directory of the base. It checks a commit out below work.
func baseSource(ctx context.Context, o *options, work string) (string, error) {
	if o.base == "" || filepath.IsAbs(o.base) {
		return cmp.Or(o.base, o.tree), nil
	}
	commit, err := output(ctx, o.tree, "git", "rev-parse", "--verify", o.base+"^{commit}")
	if err != nil {
		return "", err
	}
	source := filepath.Join(work, "source")
	if _, err := output(ctx, o.tree, "git", "clone", "--quiet", "--shared", "--no-checkout", ".", source); err != nil {
		return "", err
	}
	_, err = output(ctx, source, "git", "checkout", "--quiet", "--detach", commit)
	return source, err
}

// buildBase builds this program with the client in source, through a copy of go.mod.
func buildBase(ctx context.Context, source, work string) (*base, error) {
	b, module := &base{program: filepath.Join(work, "compare")}, filepath.Join(work, "go.mod")
	build := []string{"go", "build", "-mod=mod", "-modfile", module, "-o", b.program}
	if _, err := os.Stat(filepath.Join(source, "client", "admin")); err != nil {
		build = append(build, "-tags", "noadmin") // see admin_base.go
	}
	return b, runAll(ctx,
		[]string{"cp", "go.mod", "go.sum", work},
		[]string{"go", "mod", "edit", "-replace", "github.com/fastqueue/fastqueue=" + source, module},
		append(build, "."))
}

// setIfKnown sets a field of a struct that the client of a base may lack.
func setIfKnown(options any, name string, value any) {
	if field := reflect.ValueOf(options).Elem().FieldByName(name); field.IsValid() {
		field.Set(reflect.ValueOf(value))
	}
}

// measureBase measures shapes once with the Go client of the base.
func (r *results) measureBase(ctx context.Context, o *options, c contender, shapes []shape, work, round string, progress io.Writer) error {
	var names []string
	for _, s := range shapes {
		names = append(names, s.name)
	}
	system := strings.TrimSuffix(c.name, baseSuffix)
	text, err := output(ctx, ".", c.base.program, "--json", "--rounds", "1", "--duration", o.duration.String(),
		"--expiring-duration", o.expiringDuration.String(), "--key-window", o.keyWindow.String(),
		"--memory-duration", o.memoryDuration.String(), "--program", c.system.(*fastQueue).program,
		"--scale", fmt.Sprint(o.scale), "--dir", work, "--systems", system, "--shapes", strings.Join(names, ","))
	if err != nil {
		return err
	}
	var measured rounds
	if err := json.Unmarshal([]byte(text), &measured); err != nil {
		return fmt.Errorf("read results: %w", err)
	}
	for _, s := range shapes {
		for _, f := range measured[system][s.name] {
			show(progress, round, c, s, f)
			r.figures.add(c.name, s.name, f)
		}
	}
	return nil
}
