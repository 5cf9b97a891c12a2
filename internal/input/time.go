package input

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"
)

const day = 24 * time.Hour

var durationUnits = map[string]time.Duration{
	"ns": time.Nanosecond, "us": time.Microsecond, "µs": time.Microsecond, "μs": time.Microsecond, "ms": time.Millisecond,
	"s": time.Second, "sec": time.Second, "secs": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "mins": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hrs": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": day, "day": day, "days": day,
	"w": 7 * day, "week": 7 * day, "weeks": 7 * day,
}

var (
	durationPart = regexp.MustCompile(`^(\d{1,3}(?: \d{3})+|\d+\.?\d*|\.\d+) ?(\pL*) ?`)
	isoDuration  = regexp.MustCompile(`(?i)^P((?:[\d.]+[WD])*)(?:T((?:[\d.]+[HMS])+))?$`)
	errDuration  = errors.New("use a duration such as 90, 1m30s, 12h or 7d")
)

// Duration reads a duration such as 500ms, 1m30s, 1.5h, 1d12h, 2w, PT30S or "10 minutes". A number
// alone counts seconds, and a day has 24 hours. The result can be negative.
func Duration(text string) (time.Duration, error) {
	text, negative := strings.CutPrefix(tidy(text), "-")
	if !negative {
		text = strings.TrimPrefix(text, "+")
	}
	if iso := isoDuration.FindStringSubmatch(text); iso != nil { // ISO 8601, without months and years
		text = strings.ToLower(iso[1] + iso[2])
	}
	var sum time.Duration
	for rest := text; ; {
		part := durationPart.FindStringSubmatch(rest)
		if part == nil || part[2] == "" && part[0] != text {
			return 0, errDuration
		}
		d, err := multiple(strings.ReplaceAll(part[1], " ", ""), part[2])
		if err != nil {
			return 0, err
		}
		if sum += d; sum < 0 {
			return 0, ErrRange
		}
		if rest = rest[len(part[0]):]; rest == "" {
			break
		}
	}
	if negative {
		return -sum, nil
	}
	return sum, nil
}

// multiple returns the duration of one number with its unit.
func multiple(number, name string) (time.Duration, error) {
	unit, known := durationUnits[strings.ToLower(name)]
	switch point := withPoint.FindStringSubmatch(number); {
	case name == "" && point != nil && len(point[2]) == 3:
		return 0, errors.New("the point can separate thousands or decimals: leave it out, or add a unit")
	case name == "":
		unit = time.Second
	case name == "M":
		return 0, errors.New("the unit M can mean minutes or months: use m for minutes, or d for days")
	case !known:
		return 0, fmt.Errorf("the unit is not ms, s, m, h, d or w: %w", errDuration)
	}
	// The standard library multiplies decimals without rounding errors, but knows no unit above an hour.
	factor, symbol := time.Duration(1), strings.TrimLeft(unit.String(), "1")
	switch {
	case unit >= time.Hour:
		factor, symbol = unit/time.Hour, "h"
	case unit == time.Minute:
		symbol = "m"
	}
	d, err := time.ParseDuration(number + symbol)
	if err != nil || d > math.MaxInt64/factor {
		return 0, ErrRange
	}
	return d * factor, nil
}

// Seconds reads a Duration that is a whole number of seconds and not negative.
func Seconds(text string) (int64, error) {
	d, err := Duration(text)
	if err == nil && (d < 0 || d%time.Second != 0) {
		return 0, errors.New("use whole seconds, such as 90, 1m30s or 7d")
	}
	return int64(d / time.Second), err
}

var (
	timeForm = regexp.MustCompile(`^(?:(\d{4}-\d\d-\d\d)(?:[Tt ]|$))?(?:(\d\d?:\d\d)(:\d\d(?:[.,]\d+)?)?)? ?([Zz]|UTC|GMT|[+-]\d\d(?::?\d\d)?|[A-Z]\w+/[\w/+-]+)?$`)
	errTime  = errors.New("use a time such as 2030-12-24 18:00, 2030-12-24 18:00 Europe/Berlin or 2030-12-24T18:00:00Z")
)

// Time reads a date with an optional time of day, such as 2030-12-24, 2030-12-24 18:00 or
// 2030-12-24T18:00:00+01:00. It can end with Z, UTC, an offset or a name such as Europe/Berlin.
// Otherwise it is in the zone local. A time that the clocks skip or repeat is an error.
func Time(text string, local *time.Location) (time.Time, error) {
	parts := timeForm.FindStringSubmatch(tidy(text))
	if parts == nil || parts[1] == "" {
		return time.Time{}, errTime
	}
	zone, err := zoneOf(parts[4], local)
	if err != nil {
		return time.Time{}, err
	}
	wall, err := wallTime(parts[1], parts[2], parts[3])
	if err != nil {
		return time.Time{}, err
	}
	return inZone(wall, zone)
}

// NextTime reads a Time in the zone of now, or a time of day such as 18:00, which means the next
// one after now.
func NextTime(text string, now time.Time) (time.Time, error) {
	parts := timeForm.FindStringSubmatch(tidy(text))
	if parts == nil || parts[1] != "" || parts[2] == "" {
		return Time(text, now.Location())
	}
	zone, err := zoneOf(parts[4], now.Location())
	if err != nil {
		return time.Time{}, err
	}
	now = now.In(zone)
	wall, err := wallTime(now.Format(time.DateOnly), parts[2], parts[3])
	if err != nil {
		return time.Time{}, err
	}
	if _, offset := now.Zone(); !wall.After(now.Add(time.Duration(offset) * time.Second)) {
		wall = wall.Add(day)
	}
	return inZone(wall, zone)
}

// wallTime returns what a calendar and a clock show, as a time in UTC.
func wallTime(date, minutes, seconds string) (time.Time, error) {
	if minutes == "" {
		minutes = "0:00"
	}
	if seconds == "" {
		seconds = ":00"
	}
	wall, err := time.Parse(time.DateTime, date+" "+minutes+seconds)
	if err != nil {
		return wall, errors.New("there is no such day or time of day: write the year, the month, the day, and 00:00 to 23:59")
	}
	return wall, nil
}

func zoneOf(name string, local *time.Location) (*time.Location, error) {
	switch name {
	case "":
		return local, nil
	case "Z", "z", "UTC", "GMT":
		return time.UTC, nil
	}
	for _, layout := range []string{"-07:00", "-0700", "-07"} {
		if t, err := time.Parse(layout, name); err == nil {
			_, offset := t.Zone()
			return time.FixedZone(name, offset), nil
		}
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, fmt.Errorf("the time zone %s is not known: use a name such as Europe/Berlin, or an offset such as +01:00", name)
	}
	return zone, nil
}

// inZone returns the only time at which the clocks of a zone show wall.
func inZone(wall time.Time, zone *time.Location) (time.Time, error) {
	var found []time.Time
	for _, near := range []time.Time{wall.Add(-day), wall.Add(day)} {
		_, offset := near.In(zone).Zone()
		t := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		if _, then := t.Zone(); then == offset {
			found = append(found, t)
		}
	}
	shown := wall.Format("2006-01-02 15:04")
	switch {
	case len(found) == 0:
		return time.Time{}, fmt.Errorf("the clocks skip %s when daylight saving time begins: use another time", shown)
	case !found[0].Equal(found[len(found)-1]):
		return time.Time{}, fmt.Errorf("the clocks show %s twice when daylight saving time ends: write %[1]s%s or %[1]s%[3]s",
			shown, found[0].Format("-07:00"), found[1].Format("-07:00"))
	}
	return found[0], nil
}
