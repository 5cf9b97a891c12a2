package cron

import (
	"archive/zip"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestNormalize checks that each spelling with one meaning becomes one that Parse and Zone read.
func TestNormalize(t *testing.T) {
	for _, c := range []struct{ expression, zone, want, wantZone string }{
		{"0 */5 * * * *", "UTC", "*/5 * * * *", "UTC"},
		{"00 30 11 * * 1-5", "utc", "30 11 * * 1-5", "UTC"},
		{"0 0 9 ? * MON-FRI", "UTC", "0 9 * * MON-FRI", "UTC"},
		{"0 0 9 L * ?", "UTC", "0 9 L * *", "UTC"},
		{"0 0 9 * * Monday", "UTC", "0 9 * * mon", "UTC"},
		{"CRON_TZ=Asia/Tokyo 0 2 * * *", "UTC", "0 2 * * *", "Asia/Tokyo"},
		{"tz=asia/tokyo 0 0 2 * * *", "", "0 2 * * *", "Asia/Tokyo"},
		{"CRON_TZ=Asia/Tokyo @daily", "ASIA/TOKYO", "@daily", "Asia/Tokyo"},
		{"0 2 * * * America/New_York", "UTC", "0 2 * * *", "America/New_York"},
		{"0 2 * * * utc", "UTC", "0 2 * * *", "UTC"},
		{"0 0 2 * * sun Japan", "UTC", "0 2 * * sun", "Japan"},
		{"@daily Europe/Berlin", "UTC", "@daily", "Europe/Berlin"},
		{"0 9 * JANUARY,Sept-december tues-Friday/2", "UTC", "0 9 * jan,sep-dec tue-fri/2", "UTC"},
		{"0 */24 * * *", "UTC", "0 0 * * *", "UTC"},
		{"*/60 * 1 */12 *", "UTC", "0 * 1 1 *", "UTC"},

		{" 0  2 ? * MON ", "EST", " 0  2 ? * MON ", "EST"},
		{"*/24 0 13 * 5", "Etc/GMT+8", "*/24 0 13 * 5", "Etc/GMT+8"},
		{" @Daily", "UTC", " @Daily", "UTC"},
	} {
		expression, zone, err := Normalize(c.expression, c.zone)
		if err != nil || expression != c.want || zone != c.wantZone {
			t.Errorf("%q in %q is %q in %q, %v; want %q in %q", c.expression, c.zone, expression, zone, err, c.want, c.wantZone)
			continue
		}
		if _, err := Next(expression, zone, time.Now()); err != nil {
			t.Errorf("%q in %q: %v", expression, zone, err)
		}
		if again, againZone, err := Normalize(expression, zone); err != nil || again != expression || againZone != zone {
			t.Errorf("%q in %q changes again, to %q in %q, %v", expression, zone, again, againZone, err)
		}
	}
}

// TestNormalizeNeverGuesses checks that mistakes and spellings with two meanings stay errors.
func TestNormalizeNeverGuesses(t *testing.T) {
	for expression, want := range map[string]string{
		"30 */5 * * * *":                  `for seconds, because a schedule runs at whole minutes; it has 30. Write "*/5 * * * *"`,
		"*/10 * * * * *":                  "for seconds",
		"0 12 * * ? *":                    `year; write "0 12 * * *"`,
		"0 12 ? * MON-FRI *":              `year; write "0 12 * * MON-FRI"`,
		"0 12 * * * 2031":                 `year; write "0 12 * * *"`,
		"0 0 12 * * ? *":                  `year; write "0 12 * * *"`,
		"cron(0 12 * * ? *)":              `year; write "0 12 * * *"`,
		"0 0 12 * * ? * Europe/Berlin":    `year; write "CRON_TZ=Europe/Berlin 0 12 * * *"`,
		"0 9 * * 1-5 *":                   `write "9 * * 1-5 *" if the first one is for seconds, and "0 9 * * 1-5" otherwise`,
		"0 9 * * * 0":                     "two meanings",
		"0 12 ? * 2 *":                    "names such as mon-fri",
		"0 0 12 ? * 2":                    "names such as mon-fri",
		"0 0 12 * * */2":                  "names such as mon-fri",
		"0 0 0 13 * fri":                  `"0 0 13 * fri" follows the rules of crontab`,
		"CRON_TZ=UTC 0 2 * * *":           "not name the zone UTC while time_zone is Europe/Berlin",
		"0 2 * * * Asia/Tokyo":            "not name the zone Asia/Tokyo",
		"TZ=Europe/Berlin 0 2 * * * Cuba": "day of the week",
		"0 */48 * * *":                    `"0 0 */2 * *"`,
		"0 0 * * mondays":                 "it has mondays",
		"0 0 * monday *":                  "have a month",
		"0 2 * * Europe/Berlin":           "day of the week",
		"":                                "five fields",
	} {
		normal, zone, err := Normalize(expression, "Europe/Berlin")
		if err == nil {
			_, err = Next(normal, zone, time.Now())
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q has the error %v, want one with %s", expression, err, want)
		}
	}
}

// TestEveryZoneInAnyCase reads the names from the database that Go compiles into the binary.
func TestEveryZoneInAnyCase(t *testing.T) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	database, err := zip.OpenReader(filepath.Join(strings.TrimSpace(string(root)), "lib/time/zoneinfo.zip"))
	if err != nil {
		t.Fatal(err)
	}
	defer database.Close()
	if len(database.File) < 500 {
		t.Fatalf("the database has only %d zones", len(database.File))
	}
	for _, f := range database.File {
		for _, written := range []string{f.Name, strings.ToLower(f.Name), strings.ToUpper(f.Name)} {
			if got := spellZone(written); got != f.Name {
				t.Errorf("%s is spelled %s, want %s", written, got, f.Name)
			}
		}
	}
}

func TestCheckNewZone(t *testing.T) {
	for zone, want := range map[string]string{
		"EST": "America/New_York", "MST": "America/Denver", "localtime": "machine of each node", "right/Asia/Tokyo": "Write Asia/Tokyo",
		"Etc/GMT+8":  "means UTC-8, with the opposite sign. Write your city, such as Asia/Shanghai for UTC+8 or Pacific/Pitcairn for UTC-8",
		"Etc/GMT-14": "such as Pacific/Kiritimati for UTC+14",
	} {
		if err := CheckNewZone(zone); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s has the error %v, want one with %s", zone, err, want)
		}
	}
	for _, zone := range []string{"UTC", "GMT", "Etc/UTC", "Etc/GMT", "Etc/GMT+0", "CET", "HST", "EST5EDT", "US/Eastern", "Asia/Tokyo"} {
		if err := CheckNewZone(zone); err != nil {
			t.Errorf("%s is refused: %v", zone, err)
		}
	}
}

// TestSuggestedZonesKeepTheirOffset checks each suggestion in winter and in summer.
func TestSuggestedZonesKeepTheirOffset(t *testing.T) {
	for i, name := range fixedZones[1:] {
		zone, err := Zone(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, month := range []time.Month{time.January, time.July} {
			if got, want := time.Date(2026, month, 1, 0, 0, 0, 0, zone).Format("-0700"), fmt.Sprintf("%+03d00", i-11); got != want {
				t.Errorf("%s has the offset %s in %s, want %s", name, got, month, want)
			}
		}
	}
}
