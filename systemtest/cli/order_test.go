//go:build long || system

package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func loggedIn(t *testing.T) *harness.Shell {
	t.Helper()
	s := harness.NewShell(t, harness.StartCluster(t, 1).Members[0])
	s.OK("auth", "login", "admin", "--password-file", s.File("password", harness.AdminPassword+"\n"))
	return s
}

// prints checks the output of a command that must succeed.
func prints(s *harness.Shell, want string, args ...string) {
	s.T.Helper()
	if got := s.Run("", args...); got.Code != 0 || !strings.Contains(got.Stdout+got.Stderr, want) {
		s.T.Errorf("%v: exit code %d, %q; want %q", args, got.Code, got.Stdout+got.Stderr, want)
	}
}

// TestFlagsOfAllQueueSettings sets each setting to a value that is not the default.
func TestFlagsOfAllQueueSettings(t *testing.T) {
	t.Parallel()
	s := loggedIn(t)
	s.OK(strings.Fields("queue create q --max-length 5 --visibility-timeout 0 --max-attempts 3 --retry-delay 0 --max-retry-delay 2m --delay 5 " +
		"--retention 7d --wait-time 3 --max-message-bytes 2KiB --max-leased 9 --max-leased-per-group 2 --max-per-second 7 --fifo " +
		"--max-per-period 100 --max-per-period-per-group 10 --rate-period 1h --fresh-attempts " +
		"--deduplication-window 0 --deduplicate-content --deduplicate-per-group --keep-finished 1h --max-finished 8 --tag team=payments --tag owner=ada " +
		"--labels order,group --max-schedules 6")...)
	want := client.QueueDetails{
		Queue:       client.Queue{Name: "q", MaxLength: 5},
		MaxAttempts: 3, MaxRetryDelay: 120, Delay: 5, Retention: 7 * 86400, WaitTime: 3, MaxMessageBytes: 2048,
		MaxLeased: 9, MaxLeasedPerGroup: 2, MaxPerSecond: 7, FIFO: true, DeduplicateContent: true, DeduplicatePerGroup: true,
		MaxPerPeriod: 100, MaxPerPeriodPerGroup: 10, RatePeriod: 3600, FreshAttempts: true,
		KeepFinished: 3600, MaxFinished: 8, Tags: map[string]string{"team": "payments", "owner": "ada"}, Topics: []string{},
		Labels: []string{"group", "order"}, MaxSchedules: 6,
	}
	check := func() {
		t.Helper()
		var got client.QueueDetails
		if err := json.Unmarshal([]byte(s.OK("queue", "show", "q", "-o", "json")), &got); err != nil {
			t.Fatal(err)
		}
		want.Created, want.Modified, want.SQSAttributes = got.Created, got.Modified, got.SQSAttributes
		if got.Version == want.Version {
			t.Errorf("the new settings have the version %q", got.Version)
		}
		want.Version = got.Version
		if shown, wanted := jsonOf(t, got), jsonOf(t, want); shown != wanted {
			t.Errorf("the queue has\n%s, want\n%s", shown, wanted)
		}
	}
	check()
	s.OK(strings.Fields("queue update q --retention 0 --max-per-second 0 --deduplicate-content=false --tag team=orders --remove-tag owner")...)
	want.Retention, want.MaxPerSecond, want.DeduplicateContent, want.Tags = 0, 0, false, map[string]string{"team": "orders"}
	check()
	prints(s, "q      0 ", "queue", "list", "--tag", "team=orders", "--prefix", "q")
	prints(s, "No queue matches", "queue", "list", "--tag", "team=payments")
}

func jsonOf(t *testing.T, v any) string {
	t.Helper()
	b, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func shortID(printed string) string { return strings.Trim(strings.TrimLeft(printed, "0-"), "\n") }

func TestJobsWithKeysOnTheCommandLine(t *testing.T) {
	t.Parallel()
	s := loggedIn(t)
	s.OK("queue", "create", "q", "--deduplication-window", "0")
	first := s.OK("send", "q", "a", "--key", "k", "--group", "g", "--priority", "3", "--delay", "1h")
	if again := s.Run("", "send", "q", "b", "--key", "k"); again.Stdout != first || !strings.Contains(again.Stderr, "Nothing was sent") {
		t.Errorf("second send: %+v, want %s", again, first)
	}
	prints(s, "group g\nkey k\npriority 3\n", "peek", "q", "--key", "k")
	prints(s, "1 ready", "return", "q", "--key", "k")
	prints(s, "group g\nkey k\npriority 3\na\n", "receive", "q")
	prints(s, "g      0      1 ", "queue", "groups", "q")
	prints(s, "Deleted messages: 1", "delete", "q", "--key", "k")
	s.Refused(harness.ExitNotFound, "message_not_found", "delete", "q", "--key", "k")

	got := s.Run("a\nb\na\n", "send", "q", "--lines", "--group", "g")
	if got.Code != 0 || strings.Count(got.Stdout, "\n") != 3 || got.Stderr != "" {
		t.Fatalf("lines without keys: %+v", got)
	}
	ids := strings.Fields(got.Stdout)
	prints(s, "Deleted messages: 2", "delete", "q", shortID(ids[0]), shortID(ids[1]))
	s.OK("queue", "pause", "q")
	prints(s, "The queue q is paused", "receive", "q")
	prints(s, "paused", "queue", "list")
	s.OK("queue", "resume", "q")
	prints(s, "a\n", "receive", "q", "--exec", "cat; echo")
}

func TestSchedulesOnTheCommandLine(t *testing.T) {
	t.Parallel()
	s := loggedIn(t)
	s.OK("queue", "create", "q")
	s.OK("schedule", "create", "nightly", "--cron", "15 2 * * *", "--time-zone", "Asia/Tokyo", "--queue", "q", "--body", "{}", "--key", "k", "--delay", "0")
	s.Refused(harness.ExitConflict, "schedule_exists", "schedule", "create", "nightly", "--cron", "0 0 * * *", "--queue", "q", "--body", "{}")
	s.Refused(harness.ExitUsage, "an hour from 0 to 23", "schedule", "create", "other", "--cron", "0 25 * * *", "--queue", "q", "--body", "{}")
	first := s.OK("schedule", "run", "nightly")
	if again := s.Run("", "schedule", "run", "nightly"); again.Stdout != first || !strings.Contains(again.Stderr, "Nothing was sent") {
		t.Errorf("second run: %+v, want %s", again, first)
	}
	s.OK("schedule", "update", "nightly", "--body", "[]", "--priority", "2")
	s.OK("schedule", "pause", "nightly")
	var list struct{ Schedules []client.Schedule }
	if err := json.Unmarshal([]byte(s.OK("schedule", "list", "-o", "json")), &list); err != nil || len(list.Schedules) != 1 {
		t.Fatalf("%v: %+v", err, list)
	}
	want := client.Schedule{Name: "nightly", CreatedBy: "admin", Created: list.Schedules[0].Created, ScheduleSettings: client.ScheduleSettings{
		Cron: "15 2 * * *", TimeZone: "Asia/Tokyo", Queue: "q", Paused: true, Message: client.Message{Body: "[]", Key: "k", Priority: 2, Delay: -1},
	}}
	want.Version = list.Schedules[0].Version
	if got := list.Schedules[0]; got.Version == "" || jsonOf(t, got) != jsonOf(t, want) {
		t.Errorf("the schedule is %+v, want %+v", got, want)
	}
	s.OK("schedule", "resume", "nightly")
	prints(s, "T17:15:00Z", "schedule", "list")
	s.OK("schedule", "delete", "nightly")
	s.Refused(harness.ExitNotFound, "schedule_not_found", "schedule", "run", "nightly")
}

// TestDeadLetterQueueOnTheCommandLine names a dead-letter queue before it exists, and looks for its sources.
func TestDeadLetterQueueOnTheCommandLine(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1)
	s := harness.NewShell(t, c.Members[0])
	s.OK("auth", "login", "admin", "--password-file", s.File("password", harness.AdminPassword+"\n"))
	warning := "Warning: there is no queue failed yet. Until you create it, dead messages stay in jobs.\n"
	if got := s.Run("", "queue", "create", "jobs", "--dead-letter-queue", "failed"); got.Code != 0 || got.Stderr != warning {
		t.Errorf("create: %+v", got)
	}
	if got := s.Run("", "queue", "update", "jobs", "--dead-letter-queue", "failed"); got.Code != 0 || got.Stderr != warning {
		t.Errorf("update: %+v", got)
	}
	s.Refused(harness.ExitNotFound, "there is no queue failed", "return", "jobs", "--state", "dead", "--to", "failed")
	if got := s.Run("", "queue", "create", "failed"); got.Code != 0 || got.Stderr != "" {
		t.Errorf("create without the flag: %+v", got)
	}
	if got := s.Run("", "queue", "update", "jobs", "--dead-letter-queue", "failed"); got.Code != 0 || got.Stderr != "" {
		t.Errorf("update to an existing queue: %+v", got)
	}
	s.OK("return", "jobs", shortID(s.OK("send", "jobs", "hello")), "--dead")
	s.OK("queue", "update", "jobs", "--dead-letter-queue", "")
	second := shortID(s.OK("send", "jobs", "hello"))
	s.OK("return", "jobs", second, "--dead")
	s.OK("queue", "update", "jobs", "--dead-letter-queue", "failed")
	want := "QUEUE  MESSAGES  DEAD  MAX LENGTH  VISIBILITY TIMEOUT  STATE\njobs   1         1     10000       30s                 active\n"
	if got := s.OK("queue", "list", "--dead-letter-queue", "failed"); got != want {
		t.Errorf("sources of the dead-letter queue:\n%s\nwant\n%s", got, want)
	}
	if got := s.Run("", "delete", "jobs", second); got.Code != 0 || got.Stderr != "Deleted messages: 1.\n" {
		t.Errorf("delete: %+v", got)
	}
}
