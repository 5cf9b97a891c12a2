package cron

import (
	"testing"
	"time"
)

// Around must find the same times as a walk from one planned time to the next, also across changes of the clocks.
func TestAroundFindsTheNewestMissedTime(t *testing.T) {
	var c Cache
	for _, zone := range []string{"UTC", "Europe/Berlin", "Australia/Lord_Howe"} {
		for _, expression := range []string{"*/7 * * * *", "30 2 * * *", "* 2 1,28 * *", "0 0 L * *"} {
			due, err := c.Next(expression, zone, time.Date(2027, 3, 20, 0, 0, 0, 0, time.UTC))
			if err != nil {
				t.Fatal(err)
			}
			plan, _ := c.plan(expression, zone)
			want := due
			for now := due; now.Month() < time.November; now = now.Add(11*time.Hour + 59*time.Minute + 59500*time.Millisecond) {
				for !plan.Next(want).After(now) {
					want = plan.Next(want)
				}
				newest, next, err := c.Around(expression, zone, due, now)
				if err != nil || newest.Format(time.RFC3339) != want.Format(time.RFC3339) || !next.Equal(plan.Next(want)) {
					t.Fatalf("%s in %s at %s: %s and %s, want %s and %s; %v", expression, zone, now, newest, next, want, plan.Next(want), err)
				}
			}
		}
	}
}

func TestAroundWithAnUnknownZone(t *testing.T) {
	due := time.Unix(1_800_000_000, 0)
	newest, next, err := new(Cache).Around("* * * * *", "Mars/Olympus", due, due.Add(time.Hour))
	if err == nil || !newest.Equal(due) || !next.IsZero() {
		t.Errorf("got %s, %s and %v", newest, next, err)
	}
}
