package input

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"pgregory.net/rapid"

	_ "github.com/fastqueue/fastqueue/internal/fixedseed"
)

// expect checks that a parser returns these values, and errors that contain these words.
func expect[T comparable](t *testing.T, parse func(string) (T, error), values map[string]T, errors map[string]string) {
	t.Helper()
	for text, want := range values {
		if got, err := parse(text); err != nil || got != want {
			t.Errorf("%q is %v, %v; want %v", text, got, err, want)
		}
	}
	for text, want := range errors {
		if got, err := parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is %v, %v; want an error with %q", text, got, err, want)
		}
	}
}

func TestWhole(t *testing.T) {
	expect(t, Whole, map[string]int64{
		"0": 0, "-5": -5, "+5": 5, "010": 10, "08": 8, " 7\r\n": 7, "600.0": 600, "600.00": 600, "10,000": 10_000, "1\u00a0000": 1000,
		"1_000": 1000, "1_0": 10, "1e6": 1e6, "1.5E+3": 1500, "0x1F": 31, "0o17": 15, "0b11": 3, "9223372036854775807": 1<<63 - 1,
	}, map[string]string{
		"": "whole", "1.5": "whole", "1,5": "whole", "0,100": "whole", "1 2": "whole", "0_10": "whole", "ten": "whole", "1.25e1": "whole",
		"10.000": "thousands", "9223372036854775808": "too large", "1e30": "too large",
	})
}

func TestSwitch(t *testing.T) {
	expect(t, Switch, map[string]bool{"true": true, "T": true, "Yes": true, "ON": true, "1\n": true, "False": false, "no": false, "off": false, "0": false},
		map[string]string{"": "true or false", "2": "true or false", "maybe": "true or false"})
}

func TestSize(t *testing.T) {
	expect(t, Size, map[string]int64{
		"1": 1, "010": 10, "4096.0": 4096, "262,144": 256 << 10, "1.5KiB": 1536, "256K": 256 << 10, "256k": 256 << 10, "256kB": 256_000,
		"10Gi": 10 << 30, "10 gib": 10 << 30, "10G": 10 << 30, "20GB": 20e9, "1e3": 1000, "2048 TiB": 2 << 50, "100 bytes": 100,
	}, map[string]string{
		"": "such as", "KiB": "such as", "NaN": "such as", "Inf": "such as", "5%": "such as", "1,5GB": "such as", "1,500GB": "such as",
		"0": "at least", "-1": "at least", "10XiB": "units", "10 Gbit": "units", "1e30": "too large",
	})
}

func TestDuration(t *testing.T) {
	expect(t, Duration, map[string]time.Duration{
		"0": 0, "30": 30 * time.Second, "030": 30 * time.Second, "600.0": 10 * time.Minute, "0.5": time.Second / 2, "3 600": time.Hour,
		"1d": day, "1d12h": 36 * time.Hour, "1.5d": 36 * time.Hour, "2w": 14 * day, "1H 30m": 90 * time.Minute, "15 min": 15 * time.Minute,
		"2 Days\r": 2 * day, "-1d": -day, "+1s": time.Second, ".5s": time.Second / 2, "250ms": time.Second / 4, "3us": 3 * time.Microsecond,
		"PT30S": 30 * time.Second, "PT1M": time.Minute, "p1dt12h": 36 * time.Hour, "P2W": 14 * day, "PT0.5S": time.Second / 2, "-PT1H": -time.Hour,
	}, map[string]string{
		"": "such as", "-": "such as", "soon": "such as", "1h30": "such as", "1:30": "such as", "1,5h": "such as", "1 2": "such as", "--1s": "such as",
		"1y": "unit", "1mo": "unit", "1M": "months", "3.000": "thousands", "99999999999": "too large", "20000w": "too large", "15000w15000w": "too large",
		"P1M": "such as", "p1m": "such as", "P1Y": "such as", "P": "such as", "PT": "such as", "PT1D": "such as", "PT30": "such as", "PT1.2.3S": "such as",
	})
	expect(t, Seconds, map[string]int64{"90": 90, "1.5m": 90}, map[string]string{"1.5": "whole seconds", "-1": "whole seconds", "x": "such as"})
}

func TestDurationAgreesWithGo(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringMatching(`[+-]?(([0-9]{1,5}|[0-9]{0,3}\.[0-9]{1,4})(ns|us|µs|ms|s|m|h)){1,3}`).Draw(t, "text")
		want, _ := time.ParseDuration(text)
		if got, err := Duration(text); err != nil || got != want {
			t.Fatalf("%v, %v; want %v", got, err, want)
		}
	})
}

func TestTime(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	inUTC := func(at time.Time, err error) (string, error) { return at.UTC().Format("01-02 15:04:05.9"), err }
	expect(t, func(text string) (string, error) { return inUTC(Time(text, berlin)) }, map[string]string{
		"2030-12-24": "12-23 23:00:00", "2030-12-24 18:00": "12-24 17:00:00", "2030-07-24T8:00": "07-24 06:00:00",
		"2030-12-24T18:00:05.5Z": "12-24 18:00:05.5", "2030-12-24 18:00:00 -0500": "12-24 23:00:00", "2030-12-24 18:00+05:30": "12-24 12:30:00",
		"2030-12-24 UTC": "12-24 00:00:00", "2030-12-24 18:00 Asia/Tokyo": "12-24 09:00:00", "2030-10-27 02:30+01:00": "10-27 01:30:00",
		"2030-03-31 03:00": "03-31 01:00:00",
	}, map[string]string{
		"": "such as", "18:00": "such as", "01/02/2030": "such as", "1924365600": "such as", "2030-12-24 6:00 PM": "such as", "2030-12-24 18:00 CST": "such as",
		"2030-02-30": "no such day", "2030-12-24 24:00": "no such day", "2030-12-24 18:00 Europe/Bern": "not known",
		"2030-03-31 02:30": "skip", "2030-10-27 02:30": "2030-10-27 02:30+02:00 or 2030-10-27 02:30+01:00",
	})
	now := time.Date(2030, 3, 30, 12, 0, 0, 0, berlin) // the next day has 23 hours
	expect(t, func(text string) (string, error) { return inUTC(NextTime(text, now)) }, map[string]string{
		"18:00": "03-30 17:00:00", "12:00": "03-31 10:00:00", "9:00": "03-31 07:00:00", "11:30 UTC": "03-30 11:30:00", "2030-01-01 10:00": "01-01 09:00:00",
	}, map[string]string{"02:30": "skip", "25:00": "no such", "UTC": "such as", "18": "such as"})
}

func TestPastTime(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2030, 4, 1, 0, 30, 0, 0, berlin) // the day before has 23 hours, and has not ended in UTC
	expect(t, func(text string) (string, error) {
		at, err := PastTime(text, now)
		return at.UTC().Format("01-02 15:04"), err
	}, map[string]string{
		"today": "03-31 22:00", " Yesterday\r": "03-30 23:00", "yesterday 18:00": "03-31 16:00", "today UTC": "03-31 00:00",
		"1 hour ago": "03-31 21:30", "2 Days AGO": "03-29 22:30", "PT30M": "03-31 22:00", "0": "03-31 22:30", "2030-01-02": "01-01 23:00",
	}, map[string]string{
		"30": "no unit", "30 ago": "no unit", "-1 hour ago": "no sign", "+2h": "no sign", "-PT1H": "no sign", "ago": "such as", "": "such as",
		"1 month ago": "such as", "1M ago": "such as", "P1M": "such as", "tomorrow": "such as", "today 18": "such as", "18:00": "such as",
		"today 2030-01-02": "such as", "yesterday 02:30": "skip", "today -1h": "such as", "today -12": "such as", "yesterday -12:00": "such as",
	})
	for text, isVague := range map[string]bool{"yesterday": true, "Yesterday UTC": true, "yesterday 00:00": false, "today": false, "24h": false, "": false} {
		if err := CheckStart(text); (err != nil) != isVague {
			t.Errorf("as a start, %q has the error %v", text, err)
		}
	}
}
