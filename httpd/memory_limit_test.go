package httpd

import (
	"testing"

	"github.com/fastqueue/fastqueue/fsm/memory"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// A request that no retry can fit would get status 503 forever.
func TestLeastMemoryHoldsTheLargestRequest(t *testing.T) {
	least, full := Limits{Memory: memory.Least}.orDefaults(), Limits{}.orDefaults()
	if least.BodyBytes >= full.BodyBytes || least.ResponseBytes >= full.ResponseBytes || least.Connections >= full.Connections {
		t.Fatalf("the memory limit has not lowered all budgets: %+v", least)
	}
	if !quota.New(least.BodyBytes).TryTake(1, wire.MaxBodyBytes+(1+wire.MaxBodyFields)*wire.FieldBytes) {
		t.Errorf("%d bytes for all bodies are too few for the largest one", least.BodyBytes)
	}
}
