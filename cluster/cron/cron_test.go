package cron

import (
	"strings"
	"testing"
	"time"
)

// TestNext checks the planned times after a moment. Both are local times with their offsets.
func TestNext(t *testing.T) {
	for _, c := range []struct{ name, zone, expression, after, want string }{
		{"every day", "UTC", "15 2 * * *", "2026-12-17T02:14:59Z", "2026-12-17T02:15:00Z 2026-12-18T02:15:00Z"},
		{"only later times", "UTC", "15 2 * * *", "2026-12-17T02:15:00Z", "2026-12-18T02:15:00Z"},
		{"day of the month or of the week", "UTC", "0 0 13 * 5", "2026-02-01T00:00:00Z", "2026-02-06T00:00:00Z 2026-02-13T00:00:00Z 2026-02-20T00:00:00Z"},
		{"Sunday is 0 and 7", "UTC", "0 0 * * 7", "2026-12-17T00:00:00Z", "2026-12-20T00:00:00Z"},
		{"names", "UTC", "0 9 * jan mon-fri", "2026-12-17T00:00:00Z", "2027-01-01T09:00:00Z 2027-01-04T09:00:00Z"},
		{"leap years around 2100", "Europe/Berlin", "0 0 29 2 *", "2096-03-01T00:00:00+01:00", "2104-02-29T00:00:00+01:00"},
		{"first Sunday of the month", "UTC", "0 9 1-7 * */7", "2026-12-17T00:00:00Z", "2027-01-03T09:00:00Z 2027-02-07T09:00:00Z"},
		{"steps over the weekend", "UTC", "0 0 * * sat-wed/2", "2026-12-17T00:00:00Z", "2026-12-19T00:00:00Z 2026-12-21T00:00:00Z 2026-12-23T00:00:00Z 2026-12-26T00:00:00Z"},
		{"steps from Sunday as 7", "UTC", "0 0 * * 7-3/2", "2026-12-17T00:00:00Z", "2026-12-20T00:00:00Z 2026-12-22T00:00:00Z 2026-12-27T00:00:00Z"},
		{"steps in the whole week", "UTC", "0 0 * * 0-7/3", "2026-12-17T00:00:00Z", "2026-12-19T00:00:00Z 2026-12-20T00:00:00Z 2026-12-23T00:00:00Z"},
		{"leap days on Sundays", "Europe/Berlin", "0 0 29 2 */7", "2088-03-01T00:00:00+01:00", "2128-02-29T00:00:00+01:00"},
		{"last day of the month", "UTC", "0 0 L * *", "2028-01-31T00:00:00Z", "2028-02-29T00:00:00Z 2028-03-31T00:00:00Z 2028-04-30T00:00:00Z"},
		{"days before the last one", "UTC", "0 0 15,l-2 * *", "2027-02-01T00:00:00Z", "2027-02-15T00:00:00Z 2027-02-26T00:00:00Z"},
		{"a name in any case", "Europe/Berlin", " @Daily ", "2026-12-17T00:00:00+01:00", "2026-12-18T00:00:00+01:00"},
		{"a range from midnight as 24", "UTC", "30 24-1 * * *", "2026-12-17T00:00:00Z", "2026-12-17T00:30:00Z 2026-12-17T01:30:00Z 2026-12-18T00:30:00Z"},
		{"never", "Europe/Berlin", "0 0 30 2 *", "2026-12-17T00:00:00+01:00", "never"},

		{"skipped in spring", "Europe/Berlin", "15 2 * * *", "2026-03-28T12:00:00+01:00", "2026-03-29T03:15:00+02:00 2026-03-30T02:15:00+02:00"},
		{"after a skipped hour", "Europe/Berlin", "0 2,3 * * *", "2026-03-28T12:00:00+01:00", "2026-03-29T03:00:00+02:00 2026-03-30T02:00:00+02:00"},
		{"every half hour in spring", "Europe/Berlin", "*/30 * * * *", "2026-03-29T01:00:00+01:00", "2026-03-29T01:30:00+01:00 2026-03-29T03:00:00+02:00 2026-03-29T03:30:00+02:00"},
		{"repeated in autumn", "Europe/Berlin", "15 2 * * *", "2026-10-24T12:00:00+02:00", "2026-10-25T02:15:00+02:00 2026-10-26T02:15:00+01:00"},
		{"created in the repeated hour", "Europe/Berlin", "15 2 * * *", "2026-10-25T02:05:00+01:00", "2026-10-26T02:15:00+01:00"},
		{"every half hour in autumn", "Europe/Berlin", "*/30 * * * *", "2026-10-25T02:00:00+02:00", "2026-10-25T02:30:00+02:00 2026-10-25T02:00:00+01:00 2026-10-25T02:30:00+01:00 2026-10-25T03:00:00+01:00"},
		{"midnight is skipped", "Africa/Cairo", "0 0 * * *", "2026-04-23T12:00:00+02:00", "2026-04-24T01:00:00+03:00 2026-04-25T00:00:00+03:00"},
		{"the day of a skipped midnight", "Africa/Cairo", "0 */12 * * 5", "2026-04-23T12:00:00+02:00", "2026-04-24T01:00:00+03:00 2026-04-24T12:00:00+03:00 2026-05-01T00:00:00+03:00"},
		{"every hour of a Saturday with 25", "America/Santiago", "30 * * * sat", "2027-04-03T23:00:00-03:00", "2027-04-03T23:30:00-03:00 2027-04-03T23:30:00-04:00 2027-04-10T00:30:00-04:00"},
		{"half an hour forward", "Australia/Lord_Howe", "20,40 2 * * *", "2026-10-03T12:00:00+10:30", "2026-10-04T02:40:00+11:00 2026-10-04T02:50:00+11:00"},
		{"half an hour back", "Australia/Lord_Howe", "45 1 * * *", "2026-04-04T12:00:00+11:00", "2026-04-05T01:45:00+11:00 2026-04-06T01:45:00+10:30"},
	} {
		t.Run(c.name, func(t *testing.T) {
			zone, err := Zone(c.zone)
			if err != nil {
				t.Fatal(err)
			}
			p, err := Parse(c.expression, zone)
			if err != nil {
				t.Fatal(err)
			}
			at, err := time.Parse(time.RFC3339, c.after)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for range strings.Fields(c.want) {
				if at = p.Next(at); at.IsZero() {
					got = append(got, "never")
					break
				}
				got = append(got, at.Format(time.RFC3339))
			}
			if got := strings.Join(got, " "); got != c.want {
				t.Errorf("%s after %s is planned for\n%s, want\n%s", c.expression, c.after, got, c.want)
			}
		})
	}
}

// TestErrorsNameWhatWorks checks the errors of expressions that are nearly right.
func TestErrorsNameWhatWorks(t *testing.T) {
	for expression, want := range map[string]string{
		"*/60 * * * *": `Write "0 * * * *"`, "*/120 * * * *": `"0 */2 * * *"`, "0 */24 * * *": `Write "0 0 * * *"`,
		"0 0 */31 * *": `Write "0 0 1 * *"`, "0 0 1 */12 *": `Write "0 0 1 1 *"`, "0 0 * * */14": `Write "0 0 * * sun"`,
		"0,5-10/30 * * * *": "Write 5 for", "*/0 * * * *": "from 0 to 59", "5-70/2 * * * *": "from 0 to 59", "@every 5m": `"*/5 * * * *"`,
	} {
		if _, err := Parse(expression, time.UTC); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q has the error %v, want one with %s", expression, err, want)
		}
	}
}

// TestInvalid checks that expressions and zones with mistakes are errors.
func TestInvalid(t *testing.T) {
	for _, expression := range []string{
		"", "* * * *", "0 * * * * *", "60 * * * *", "* 24 * * *", "* * 0 * *", "* * * 13 *", "* * * * 8", "*/0 * * * *", "a * * * *", "1,,2 * * * *", ", * * * *",
		"@", "@reboot", "@daily 1", "@every 1h x x x", "TZ=UTC 1 2 3 4", "* * LW * *", "* * L/2 * *", "* * 1-L * *", "* * * * 5L", "L * * * *",
		"H * * * *", strings.Repeat("1,", 200) + "1 * * * *",
	} {
		if p, err := Parse(expression, time.UTC); err == nil {
			t.Errorf("%q is accepted; the next time is %s", expression, p.Next(time.Now()))
		}
	}
	for _, zone := range []string{"", "Local", "Europe/Berln", "../etc/passwd", "CEST"} {
		if z, err := Zone(zone); err == nil {
			t.Errorf("the time zone %q is accepted as %s", zone, z)
		}
	}
}
