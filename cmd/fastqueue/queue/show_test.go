package queue

import (
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestHungAndFailingJobsAreShown(t *testing.T) {
	q := &client.QueueDetails{Queue: client.Queue{Name: "mail"}}
	shown := func() string {
		var out strings.Builder
		table := tabwriter.NewWriter(&out, 0, 0, 1, ' ', 0)
		DetailTable(q)(table)
		if err := table.Flush(); err != nil {
			t.Fatal(err)
		}
		return stateOf(q) + "\n" + out.String()
	}
	if text := shown(); strings.Contains(text, "hung") || strings.Contains(text, "failing") {
		t.Errorf("a healthy queue shows %s", text)
	}
	q.Hung, q.HungSince, q.FailingSince = 10, time.Unix(1, 0), time.Unix(2, 0)
	for _, want := range []string{"active, hung jobs: 10, failing\n", "10 of the leased jobs", "peek mail --min-attempts 2"} {
		if text := shown(); !strings.Contains(text, want) {
			t.Errorf("%q is missing in %s", want, text)
		}
	}
}
