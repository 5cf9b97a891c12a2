//go:build long || system

package cli

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestQueueCommandsTakeAPrefix(t *testing.T) {
	t.Parallel()
	s := loggedIn(t)
	for _, command := range []string{
		"queue create ads.a-topic --topic", "queue create ads.b --topics ads.a-topic", "queue create ads.c",
		"queue create ads.temporary --delete-when-idle 1h", "queue create adsl", "send ads.b job",
		"schedule create nightly --queue ads.c --cron @daily --body x",
	} {
		s.OK(strings.Fields(command)...)
	}
	// wantQueues compares the names of all queues. Paused ones have a star.
	wantQueues := func(want string) {
		t.Helper()
		var names []string
		for _, line := range strings.Split(strings.TrimSpace(s.OK("queue", "list", "--temporary")), "\n")[1:] {
			names = append(names, strings.Fields(line)[0]+strings.Repeat("*", strings.Count(line, "paused")))
		}
		if got := strings.Join(names, " "); got != want {
			t.Fatalf("the queues are %s, want %s", got, want)
		}
	}
	const all = "ads.a-topic ads.b ads.c ads.temporary adsl"

	for _, verb := range []string{"pause", "resume", "delete"} {
		s.Refused(2, "--prefix is empty", "queue", verb, "--prefix", "")
		s.Refused(2, "not both", "queue", verb, "adsl", "--prefix", "ads.")
		s.Refused(2, "needs --prefix", "queue", verb, "adsl", "--dry-run")
		s.Refused(2, "start of a queue name", "queue", verb, "--prefix", "ads.*")
		s.Refused(3, "no queue", "queue", verb, "--prefix", "search.")
		preview := s.OK("queue", verb, "--prefix", "ads.", "--dry-run")
		if strings.Contains(preview, "adsl") || !strings.Contains(harness.Line(preview, "ads.c"), "1 schedule") {
			t.Errorf("the preview of %s is\n%s", verb, preview)
		}
	}
	for _, flag := range []string{"--if-empty=false", "--if-empty"} {
		got := s.Run("yes\n", "queue", "delete", "--prefix", "ads.", flag)
		if got.Code != 2 || !strings.Contains(got.Stdout, "ads.b") || !strings.Contains(got.Stderr, "cluster at http://127.0.0.1") {
			t.Errorf("without a confirmation: %+v", got)
		}
	}
	s.Refused(3, "ads.", "queue", "delete", "ads.", "--yes") // a name is never a prefix
	wantQueues(all)

	prints(s, "Paused 3 of 3 queues", "queue", "pause", "--prefix", "ads.")
	wantQueues("ads.a-topic ads.b* ads.c* ads.temporary* adsl")
	prints(s, "Resumed 3 of 3 queues", "queue", "resume", "--prefix", "ads.")
	wantQueues(all)

	key := strings.TrimSpace(s.OK("auth", "api-key", "create", "k", "--can", "send ads.*", "--can", "manage ads.c"))
	limited := *s
	limited.Env = append(s.Env[:len(s.Env):len(s.Env)], "FASTQUEUE_API_KEY="+key)
	if got := limited.Run("", "queue", "pause", "--prefix", "ads."); got.Code != 7 || !strings.Contains(got.Stderr, "manage ads.b") {
		t.Errorf("with the permission for one queue: %+v", got)
	}
	wantQueues("ads.a-topic ads.b ads.c* ads.temporary adsl")

	if got := s.Run("", "queue", "delete", "--prefix", "ads.", "--if-empty", "--yes"); got.Code != 7 {
		t.Errorf("with a queue that is not empty: %+v", got)
	}
	wantQueues("ads.a-topic ads.b adsl")
	if got := s.Run("ads.\n", "queue", "delete", "--prefix", "ads."); got.Code != 0 {
		t.Errorf("with a confirmation: %+v", got)
	}
	wantQueues("adsl")
}
