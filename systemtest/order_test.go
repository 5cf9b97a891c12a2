package systemtest

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

func loggedIn(t *testing.T) *shell {
	t.Helper()
	s := newShell(t, startCluster(t, 1).nodes[0])
	s.ok("auth", "login", "admin", "--password-file", s.file("password", testPassword+"\n"))
	return s
}

// prints checks the output of a command that must succeed.
func (s *shell) prints(want string, args ...string) {
	s.t.Helper()
	if got := s.run("", args...); got.code != 0 || !strings.Contains(got.stdout+got.stderr, want) {
		s.t.Errorf("%v: exit code %d, %q; want %q", args, got.code, got.stdout+got.stderr, want)
	}
}

// TestFlagsOfAllQueueSettings sets each setting to a value that is not the default.
func TestFlagsOfAllQueueSettings(t *testing.T) {
	s := loggedIn(t)
	s.ok(strings.Fields("queue create q --max-length 5 --visibility-timeout 0 --max-attempts 3 --retry-delay 0 --max-retry-delay 2m --delay 5 " +
		"--retention 7d --wait-time 3 --max-message-bytes 2KiB --max-leased 9 --max-leased-per-group 2 --max-per-second 7 --fifo " +
		"--max-per-period 100 --max-per-period-per-group 10 --rate-period 1h --fresh-attempts " +
		"--deduplication-window 0 --deduplicate-content --deduplicate-per-group --keep-finished 1h --max-finished 8 --tag team=payments --tag owner=ada")...)
	want := client.QueueDetails{
		Queue:       client.Queue{Name: "q", MaxLength: 5},
		MaxAttempts: 3, MaxRetryDelay: 120, Delay: 5, Retention: 7 * 86400, WaitTime: 3, MaxMessageBytes: 2048,
		MaxLeased: 9, MaxLeasedPerGroup: 2, MaxPerSecond: 7, FIFO: true, DeduplicateContent: true, DeduplicatePerGroup: true,
		MaxPerPeriod: 100, MaxPerPeriodPerGroup: 10, RatePeriod: 3600, FreshAttempts: true,
		KeepFinished: 3600, MaxFinished: 8, Tags: map[string]string{"team": "payments", "owner": "ada"}, Topics: []string{},
	}
	check := func() {
		t.Helper()
		var got client.QueueDetails
		if err := json.Unmarshal([]byte(s.ok("queue", "show", "q", "-o", "json")), &got); err != nil {
			t.Fatal(err)
		}
		want.Created, want.Modified, want.SQSAttributes = got.Created, got.Modified, got.SQSAttributes
		if shown, wanted := jsonOf(t, got), jsonOf(t, want); shown != wanted {
			t.Errorf("the queue has\n%s, want\n%s", shown, wanted)
		}
	}
	check()
	s.ok(strings.Fields("queue update q --retention 0 --max-per-second 0 --deduplicate-content=false --tag team=orders --remove-tag owner")...)
	want.Retention, want.MaxPerSecond, want.DeduplicateContent, want.Tags = 0, 0, false, map[string]string{"team": "orders"}
	check()
	s.prints("q      0 ", "queue", "list", "--tag", "team=orders", "--prefix", "q")
	s.prints("No queue matches", "queue", "list", "--tag", "team=payments")
}

func jsonOf(t *testing.T, v any) string {
	t.Helper()
	b, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestJobsWithKeysOnTheCommandLine(t *testing.T) {
	s := loggedIn(t)
	s.ok("queue", "create", "q", "--deduplication-window", "0")
	first := s.ok("send", "q", "a", "--key", "k", "--group", "g", "--priority", "3", "--delay", "1h")
	if again := s.run("", "send", "q", "b", "--key", "k"); again.stdout != first || !strings.Contains(again.stderr, "Nothing was sent") {
		t.Errorf("second send: %+v, want %s", again, first)
	}
	s.prints("group g\nkey k\npriority 3\n", "peek", "q", "--key", "k")
	s.prints("1 ready", "return", "q", "--key", "k")
	s.prints("group g\nkey k\npriority 3\na\n", "receive", "q")
	s.prints("g      0      1 ", "queue", "groups", "q")
	s.prints("Deleted messages: 1", "delete", "q", "--key", "k")
	s.refused(exitNotFound, "message_not_found", "delete", "q", "--key", "k")

	if got := s.run("a\nb\na\n", "send", "q", "--lines", "--group", "g"); got.code != 0 || strings.Count(got.stdout, "\n") != 3 || got.stderr != "" {
		t.Errorf("lines without keys: %+v", got)
	}
	s.prints("Deleted messages: 2", "delete", "q", "2", "3")
	s.ok("queue", "pause", "q")
	s.prints("The queue q is paused", "receive", "q")
	s.prints("paused", "queue", "list")
	s.ok("queue", "resume", "q")
	s.prints("a\n", "receive", "q", "--exec", "cat; echo")
}

func TestSchedulesOnTheCommandLine(t *testing.T) {
	s := loggedIn(t)
	s.ok("queue", "create", "q")
	s.ok("schedule", "create", "nightly", "--cron", "15 2 * * *", "--time-zone", "Asia/Tokyo", "--queue", "q", "--body", "{}", "--key", "k", "--delay", "0")
	s.refused(exitConflict, "schedule_exists", "schedule", "create", "nightly", "--cron", "0 0 * * *", "--queue", "q", "--body", "{}")
	s.refused(exitUsage, "an hour from 0 to 23", "schedule", "create", "other", "--cron", "0 25 * * *", "--queue", "q", "--body", "{}")
	first := s.ok("schedule", "run", "nightly")
	if again := s.run("", "schedule", "run", "nightly"); again.stdout != first || !strings.Contains(again.stderr, "Nothing was sent") {
		t.Errorf("second run: %+v, want %s", again, first)
	}
	s.ok("schedule", "update", "nightly", "--body", "[]", "--priority", "2")
	s.ok("schedule", "pause", "nightly")
	var list struct{ Schedules []client.Schedule }
	if err := json.Unmarshal([]byte(s.ok("schedule", "list", "-o", "json")), &list); err != nil || len(list.Schedules) != 1 {
		t.Fatalf("%v: %+v", err, list)
	}
	want := client.Schedule{Name: "nightly", CreatedBy: "admin", Created: list.Schedules[0].Created, ScheduleSettings: client.ScheduleSettings{
		Cron: "15 2 * * *", TimeZone: "Asia/Tokyo", Queue: "q", Paused: true, Message: client.Message{Body: "[]", Key: "k", Priority: 2, Delay: -1},
	}}
	if got := list.Schedules[0]; jsonOf(t, got) != jsonOf(t, want) {
		t.Errorf("the schedule is %+v, want %+v", got, want)
	}
	s.ok("schedule", "resume", "nightly")
	s.prints("T17:15:00Z", "schedule", "list")
	s.ok("schedule", "delete", "nightly")
	s.refused(exitNotFound, "schedule_not_found", "schedule", "run", "nightly")
}

// TestDeadLetterQueueOnTheCommandLine names a dead-letter queue before it exists, and looks for its sources.
func TestDeadLetterQueueOnTheCommandLine(t *testing.T) {
	c := startCluster(t, 1)
	s := newShell(t, c.nodes[0])
	s.ok("auth", "login", "admin", "--password-file", s.file("password", testPassword+"\n"))
	warning := "Warning: there is no queue failed yet. Until you create it, dead messages stay in jobs.\n"
	if got := s.run("", "queue", "create", "jobs", "--dead-letter-queue", "failed"); got.code != 0 || got.stderr != warning {
		t.Errorf("create: %+v", got)
	}
	if got := s.run("", "queue", "update", "jobs", "--dead-letter-queue", "failed"); got.code != 0 || got.stderr != warning {
		t.Errorf("update: %+v", got)
	}
	s.refused(exitNotFound, "there is no queue failed", "return", "jobs", "--state", "dead", "--to", "failed")
	if got := s.run("", "queue", "create", "failed"); got.code != 0 || got.stderr != "" {
		t.Errorf("create without the flag: %+v", got)
	}
	if got := s.run("", "queue", "update", "jobs", "--dead-letter-queue", "failed"); got.code != 0 || got.stderr != "" {
		t.Errorf("update to an existing queue: %+v", got)
	}
	s.ok("send", "jobs", "hello")
	s.ok("return", "jobs", "1", "--dead")
	s.ok("queue", "update", "jobs", "--dead-letter-queue", "")
	s.ok("send", "jobs", "hello")
	s.ok("return", "jobs", "2", "--dead")
	s.ok("queue", "update", "jobs", "--dead-letter-queue", "failed")
	want := "QUEUE  MESSAGES  DEAD  MAX LENGTH  VISIBILITY TIMEOUT  STATE\njobs   1         1     10000       30s                 active\n"
	if got := s.ok("queue", "list", "--dead-letter-queue", "failed"); got != want {
		t.Errorf("sources of the dead-letter queue:\n%s\nwant\n%s", got, want)
	}
	if got := s.run("", "delete", "jobs", "2"); got.code != 0 || got.stderr != "Deleted messages: 1.\n" {
		t.Errorf("delete: %+v", got)
	}
}
