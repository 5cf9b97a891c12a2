package main

import (
	"testing"

	"github.com/fastqueue/fastqueue/cmd/torture/nodes"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// freeAddress returns a loopback address with a free port.
func freeAddress(t *testing.T) string {
	t.Helper()
	address, err := nodes.FreeAddress()
	must(t, err)
	return address
}
