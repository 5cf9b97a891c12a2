package node

import (
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

func TestMain(m *testing.M) { fixture.RunInEmptyHome(m) }
