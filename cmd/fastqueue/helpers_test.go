package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// command returns a command of a new tree.
func command(t *testing.T, path string) *cobra.Command {
	t.Helper()
	c, _, err := newRootCommand().Find(strings.Fields(path))
	must(t, err)
	return c
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
