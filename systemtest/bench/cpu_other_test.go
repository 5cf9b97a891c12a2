//go:build !linux

package bench

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// waitUntilIdle gives background work a fixed time, because reading a node's CPU clock needs Linux.
func waitUntilIdle(*testing.B, *nodes.Cluster) { time.Sleep(2 * time.Second) }
