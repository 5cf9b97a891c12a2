//go:build long || system

package cli

import (
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

var must = harness.Must
