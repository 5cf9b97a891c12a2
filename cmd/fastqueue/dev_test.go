package main

import (
	"strings"
	"testing"
)

func TestBuiltByGoRun(t *testing.T) {
	for path, want := range map[string]bool{
		"/tmp/go-build123/b001/exe/fastqueue":                                   true,
		"/root/.cache/go-build/ab/" + strings.Repeat("ab", 32) + "-d/fastqueue": true,
		"/srv/cache/ab/" + strings.Repeat("ab", 32) + "-d/fastqueue":            true,
		"/usr/local/bin/fastqueue":                                              false,
		"/home/ada/go-builder/fastqueue":                                        false,
	} {
		if got := builtByGoRun.MatchString(path); got != want {
			t.Errorf("%s was built by go run: %t, want %t", path, got, want)
		}
	}
}

func TestDevDefaults(t *testing.T) {
	flags := newDevCommand().Flags()
	for name, want := range map[string]string{"nodes": "3", "port": "9080"} {
		if got := flags.Lookup(name).DefValue; got != want {
			t.Errorf("--%s is %s by default, want %s", name, got, want)
		}
	}
}

func TestChaosReportsLostJobs(t *testing.T) {
	c := &chaos{sent: []string{"1", "2", "3"}, runs: map[string]int{"1": 1, "2": 2}}
	if text, err := c.report(); err == nil || !strings.Contains(text, "lost            1\n  done twice      1\n") {
		t.Errorf("%s%v", text, err)
	}
}
