package job

import (
	"testing"

	"github.com/fastqueue/fastqueue/cluster"
)

func TestBusiestNeighbour(t *testing.T) {
	processes := []*cluster.Process{
		{Queues: []cluster.ProcessQueue{{Name: "q", Running: 9}, {Name: "a", Running: 3}, {Name: "b", Running: 2}}},
		{Queues: []cluster.ProcessQueue{{Name: "b", Running: 2}, {Name: "idle"}, {Name: "q"}}},
	}
	if name, count := busiestNeighbour(processes, "q"); name != "b" || count != 4 {
		t.Errorf("got %d jobs of %q", count, name)
	}
	if name, count := busiestNeighbour(processes[1:], "b"); name != "" || count != 0 {
		t.Errorf("got %d jobs of %q, although no other queue runs any", count, name)
	}
}
