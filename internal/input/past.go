package input

import (
	"errors"
	"regexp"
	"strings"
	"time"
	"unicode"
)

var (
	ago      = regexp.MustCompile(`(?i) ago$`)
	namedDay = regexp.MustCompile(`(?i)^(today|yesterday)( .*)?$`)
)

// Age reads how long ago something was, such as 2h or "1 hour ago". It needs a unit, because a
// number alone could be seconds, days or a year, and a filter may delete messages.
func Age(text string) (time.Duration, error) {
	text = ago.ReplaceAllString(tidy(text), "")
	age, err := Duration(text)
	switch {
	case err != nil:
		return 0, errors.New("use a time such as 2026-12-17 03:15 or today, or an age such as 2h or 30d")
	case strings.ContainsAny(text, "+-"):
		return 0, errors.New("an age has no sign, because it always lies in the past: use one such as 2h or 30d")
	case age != 0 && !strings.ContainsFunc(text, unicode.IsLetter):
		return 0, errors.New("the number has no unit: use an age such as 2h or 30d, or a time such as 2026-12-17 03:15")
	}
	return age, nil
}

// PastTime reads the limit of a filter: an Age, or a Time in the zone of now. The words today and
// yesterday stand for their dates, so without a time of day they mean 00:00.
func PastTime(text string, now time.Time) (time.Time, error) {
	text = tidy(text)
	if named := namedDay.FindStringSubmatch(text); named != nil {
		return onNamedDay(named[1], strings.TrimSpace(named[2]), now)
	}
	if strings.ContainsAny(strings.TrimPrefix(text, "-"), "-:/") {
		return Time(text, now.Location())
	}
	age, err := Age(text)
	return now.Add(-age), err
}

// onNamedDay reads a time of day and a zone, both optional. The zone also decides which day it is.
func onNamedDay(name, clock string, now time.Time) (time.Time, error) {
	parts := timeForm.FindStringSubmatch(clock)
	if parts == nil || strings.IndexAny(clock, "+-") == 0 { // "today -12" looks like a subtraction
		return time.Time{}, errTime
	}
	zone, err := zoneOf(parts[4], now.Location())
	if err != nil {
		return time.Time{}, err
	}
	year, month, date := now.In(zone).Date()
	if strings.EqualFold(name, "yesterday") {
		date--
	}
	return Time(time.Date(year, month, date, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)+" "+clock, zone)
}

// CheckStart returns an error for a PastTime that is too vague as the lower limit of a filter that
// changes messages. As an upper limit, 00:00 is the meaning of yesterday that selects least.
func CheckStart(text string) error {
	named := namedDay.FindStringSubmatch(tidy(text))
	if named != nil && strings.EqualFold(named[1], "yesterday") && !strings.Contains(named[2], ":") {
		return errors.New(`"after yesterday" can include that day or not: write "yesterday 00:00", today or 24h`)
	}
	return nil
}
