package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// producerBuild builds the programs in the folder "libraries". It only reads source. All paths are absolute.
type producerBuild struct {
	tree   string // has the programs, the tools and the dependencies
	source string // has the libraries to measure
	out    string
}

// buildProducers returns the command for each library that --shapes needs.
func buildProducers(ctx context.Context, o *options, source, work string) (map[string][]string, error) {
	tree, treeErr := filepath.Abs(o.tree)
	source, sourceErr := filepath.Abs(source)
	out, err := os.MkdirTemp(work, "producers-")
	if err := errors.Join(treeErr, sourceErr, err); err != nil {
		return nil, err
	}
	b, commands := producerBuild{tree, source, out}, map[string][]string{}
	for _, s := range shapesOf(o.shapes) {
		switch s.library {
		case typeScript:
			commands[s.library], err = b.typeScript(ctx)
		case pythonAsync, pythonThreads:
			commands[s.library], err = b.python(ctx, s.library)
		case java:
			commands[s.library], err = b.java(ctx)
		}
		if err != nil {
			return nil, err
		}
	}
	return commands, nil
}

func (b producerBuild) program(name string) string {
	return filepath.Join(b.tree, "scripts/compare/libraries", name)
}

func (b producerBuild) python(ctx context.Context, mode string) ([]string, error) {
	sdk := b.tree + "/sdk/python"
	run := []string{"PYTHONPATH=" + b.source + "/sdk/python/src", sdk + "/.venv/bin/python", "-B", b.program("producers.py"), mode}
	return run, runAll(ctx, []string{sdk + "/check.sh", "install"})
}

func (b producerBuild) typeScript(ctx context.Context) ([]string, error) {
	sdk, library := b.tree+"/sdk/typescript", b.out+"/library.mjs"
	return []string{"node", b.program("producers.mjs"), library}, runAll(ctx,
		[]string{sdk + "/check.sh", "install"},
		[]string{"ln", "-s", sdk + "/node_modules", b.out},
		[]string{sdk + "/node_modules/.bin/esbuild", b.source + "/sdk/typescript/src/index.ts", "--bundle",
			"--packages=external", "--platform=node", "--format=esm", "--target=es2022", "--outfile=" + library})
}

func (b producerBuild) java(ctx context.Context) ([]string, error) {
	project, list := b.source+"/sdk/java/client", b.out+"/classpath"
	err := runAll(ctx, []string{"mvn", "--quiet", "--batch-mode", "--file", project, "dependency:build-classpath",
		"-DincludeScope=compile", "-Dmdep.outputFile=" + list})
	if err != nil {
		return nil, err
	}
	jars, err := os.ReadFile(list)
	if err != nil {
		return nil, err
	}
	classPath := b.out + ":" + strings.TrimSpace(string(jars))
	return []string{"java", "-cp", classPath, "Producers"}, runAll(ctx,
		[]string{"javac", "-J-XX:TieredStopAtLevel=1", "-cp", classPath, "-d", b.out,
			"-sourcepath", project + "/src/main/java", b.program("java/Producers.java")})
}
