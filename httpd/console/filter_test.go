package console

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestBulkActionSparesJobsThatDieWhileItsDialogIsOpen(t *testing.T) {
	const form = "delete&all=yes&q=dead&count=2&asked=1924344000&opened=1924344000250"
	_, sent := confirmInQueue(t, form)
	wantTexts(t, sent, "--since-before 2030-12-24T12:00:00.251Z", `"Filter":{"SinceBefore":"2030-12-24T12:00:00.251Z","State":"dead"}`)

	for condition, want := range map[string]string{"2h": "T10:00:00Z", "2031-01-01": "T12:00:00.251Z"} {
		_, sent = confirmInQueue(t, form+"&q=since-before:"+condition)
		if strings.Count(sent, "--since-before") != 1 || strings.Count(sent, want) != 2 {
			t.Errorf("with since-before:%s, it sends %s", condition, sent)
		}
	}
}

func TestBulkActionsSpareJobsThatChangeTheirState(t *testing.T) {
	const form = "&all=yes&q=group:acme&count=2&asked=1924344000&opened=1924344000250"
	for action, want := range map[string]string{
		"delete": "SinceBefore", "delete&q=ready": "SinceBefore", "delete&q=leased": "SinceBefore", "delete&q=done": "SinceBefore",
		"stop&q=delayed": "SinceBefore", "stop&q=waits-for:approval": "SinceBefore",
		"stop": "SentBefore", // a stop of all jobs of a customer also takes the busy ones
	} {
		_, sent := confirmInQueue(t, action+form)
		if wantTexts(t, sent, "--group acme", want); strings.Count(sent, "-before 2030") != 1 {
			t.Errorf("%s sends %s", action, sent)
		}
	}
}

func TestDialogNamesTheConditionsThatApply(t *testing.T) {
	a, sent := confirmInQueue(t, "delete&all=yes&count=2&opened=1&q=acme&q=a=1&q=a=2&q=dead&q=news")
	wantTexts(t, a.Text, "Only those with the attribute a=2, the state dead, the text acme and the text news.")
	wantTexts(t, sent, `"MoreTexts":["news"]`, `"Text":"acme"`, "--text acme", "--text news")
}

func TestTypedLinesAreSplitAndTrimmed(t *testing.T) {
	for line, want := range map[string]string{
		"group: acme":                           "group:acme",
		" Group:acme ":                          "group:acme",
		"invoice ":                              "invoice",
		"dead group:Tea & Co type=order":        "dead|group:Tea & Co|type=order",
		"ready, group:acme, invoice 17":         "ready|group:acme|invoice 17",
		"state: dead invoice":                   "state:dead|invoice",
		"group: dead since-before:23:50":        "group:dead|since-before:23:50",
		"before:2030-12-24 18:00 dead":          "before:2030-12-24 18:00|dead",
		"error:OSError: full, again attempts:2": "error:OSError: full, again|attempts:2",
		`error:"link is dead" ready`:            "error:link is dead|ready",
		`"note": "is dead a=b", "id": 1,`:       `"note": "is dead a=b", "id": 1,`,
		"dead after:1 hour ago before:today":    "dead|after:1 hour ago|before:today",
		"error:card expired":                    "error:card expired",
		"error:card expired, dead":              "error:card expired|dead",
		`order="4711" group=c17 done`:           "order=4711|group:c17|done",
		"text:a=b":                              "text:a=b",
	} {
		if got := strings.Join(splitTyped(line), "|"); got != want {
			t.Errorf("%q gives %q, want %q", line, got, want)
		}
	}
}

func TestTimeOfDayIsTheLatestOne(t *testing.T) {
	now := time.Date(2030, 12, 24, 0, 10, 0, 0, time.UTC)
	for conditions, want := range map[string]string{
		"after:yesterday,before:today": "SentAfter:2030-12-23T00:00:00Z SentBefore:2030-12-24T00:00:00Z",
		"after:1 hour ago,age:PT5M":    "SentAfter:2030-12-23T23:10:00Z SentBefore:2030-12-24T00:05:00Z",
		"since-before:23:50":           "SinceBefore:2030-12-23T23:50:00Z",
		"after:23:00,before:23:50":     "SentAfter:2030-12-23T23:00:00Z SentBefore:2030-12-23T23:50:00Z",
		"after:23:00,before:00:05":     "SentAfter:2030-12-23T23:00:00Z SentBefore:2030-12-24T00:05:00Z",
		"after:00:05,before:17:00":     "SentAfter:2030-12-24T00:05:00Z SentBefore:2030-12-24T17:00:00Z",
	} {
		f, err := filterOf(strings.Split(conditions, ","), now)
		if err != nil {
			t.Fatal(conditions, err)
		}
		wantTexts(t, fmt.Sprint(f.json), want)
	}
	if _, err := filterOf([]string{"before:2030"}, now); err == nil {
		t.Error("a year counts as seconds")
	}
}

func TestBulkActionRefusesAfterYesterday(t *testing.T) {
	const form = "delete&all=yes&count=2&asked=1924344000&opened=1924344000250&q="
	for _, condition := range []string{"after:yesterday", "since-after:yesterday"} {
		if _, sent := confirmInQueue(t, form+condition); sent != "" {
			t.Errorf("with %s, it sends %s", condition, sent)
		}
	}
	_, sent := confirmInQueue(t, form+"after:yesterday+00:00")
	wantTexts(t, sent, "--sent-after 2030-12-23T00:00:00Z")
}
