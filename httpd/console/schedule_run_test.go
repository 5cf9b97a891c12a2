package console

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestAnOldRunIsNotTakenForTheLatest(t *testing.T) {
	job := &fsmpb.PeekedMessage{Message: &fsmpb.Message{SentMs: 10}, State: fsmpb.MessageState_DEAD, SinceMs: 30}
	runs := []run{{&message{PeekedMessage: job}}}
	signal := &fsmpb.NewMessage{IfExists: fsmpb.IfExists_AS_SIGNAL}
	for i, c := range []struct {
		schedule
		want string
	}{
		{schedule{Schedule: &fsmpb.Schedule{}}, "None kept"},
		{schedule{Schedule: &fsmpb.Schedule{}, Runs: runs}, ""},
		{schedule{Schedule: &fsmpb.Schedule{LastMs: 10}, Runs: runs}, ""},
		{schedule{Schedule: &fsmpb.Schedule{LastMs: 20}, Runs: runs}, "Not kept"},
		{schedule{Schedule: &fsmpb.Schedule{LastMs: 20}, Runs: runs, IsPartial: true}, "Not found"},
		{schedule{Schedule: &fsmpb.Schedule{LastMs: 20, Error: "queue_full"}, Runs: runs}, "Not sent"},
		{schedule{Schedule: &fsmpb.Schedule{LastMs: 20, DuplicateOf: 1}, Runs: runs}, "Skipped"},
		{schedule{Schedule: &fsmpb.Schedule{LastMs: 20, DuplicateOf: 1, Message: signal}, Runs: runs}, ""},
	} {
		if got := c.Gap().Short; got != c.want {
			t.Errorf("case %d: got %q, want %q", i, got, c.want)
		}
	}
}

func TestNextRunsAcrossDaylightSavingTime(t *testing.T) {
	for first, want := range map[string][]string{
		"2030-03-30T01:30:00Z": {"Sat 30 Mar 2030 02:30 CET, which is 30 Mar 01:30 UTC", "Sun 31 Mar 2030 03:30 CEST", "Mon 1 Apr 2030 02:30 CEST, which is 1 Apr 00:30 UTC"},
		"2030-10-26T00:30:00Z": {"Sun 27 Oct 2030 02:30 CEST, which is 27 Oct 00:30 UTC for you Mon 28 Oct 2030 02:30 CET, which is 28 Oct 01:30 UTC"},
	} {
		next, err := time.Parse(time.RFC3339, first)
		if err != nil {
			t.Fatal(err)
		}
		p := fakePage(nil)
		p.Now = next.Add(-2*time.Hour - 34*time.Minute)
		p.Data = schedule{Unknown: remark{"Hidden", "Hidden."}, Schedule: &fsmpb.Schedule{Cron: "30 2 * * 0-6", TimeZone: "Europe/Berlin", NextMs: next.UnixMilli()}}
		var html strings.Builder
		if err := templates().ExecuteTemplate(&html, "schedule.html", p); err != nil {
			t.Fatal(err)
		}
		text := regexp.MustCompile(`(<[^>]*>|\s)+`).ReplaceAllString(html.String(), " ")
		wantTexts(t, text, append(want, "30 2 * * 0-6 in Europe/Berlin", "in 2 h 34 min")...)
	}
}
