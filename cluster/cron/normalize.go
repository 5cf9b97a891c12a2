package cron

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// Error says what is wrong with the field "cron" or "time_zone" of a schedule.
type Error struct {
	Field string
	Must  string // completes the sentence "The field must ..."
}

func (e *Error) Error() string { return e.Field + " must " + e.Must }

func badExpression(format string, values ...any) error {
	return &Error{Field: "cron", Must: fmt.Sprintf(format, values...)}
}

var (
	word       = regexp.MustCompile(`[A-Za-z]+`)
	year       = regexp.MustCompile(`^\d{4}`)
	awsCall    = regexp.MustCompile(`^\s*cron\((.*)\)\s*$`)
	zonePrefix = regexp.MustCompile(`(?i)^(?:CRON_)?TZ=(.+)`)
	// wholeSteps are the steps that are as long as their field, and the one value that they select.
	wholeSteps = [len(fields)]struct{ step, value string }{{"*/60", "0"}, {"*/24", "0"}, {}, {"*/12", "1"}}
)

// Normalize translates the spellings of other schedulers into those that Parse and Zone read, and
// that are stored. It leaves a valid expression and zone as they are, and leaves other mistakes
// to those functions. An error is an *Error.
//
// A zone in the expression replaces an empty zone and UTC, which libraries send by default.
func Normalize(expression, zone string) (string, string, error) {
	zone = spellZone(zone)
	if _, err := Parse(expression, time.UTC); err == nil || len(expression) > maxExpressionBytes {
		return expression, zone, nil
	}
	given, named := cutZone(strings.Fields(awsCall.ReplaceAllString(expression, "$1")))
	if named != "" {
		if zone != "" && zone != "UTC" && zone != named {
			return "", "", badExpression("not name the zone %s while time_zone is %.60s: remove one of them", named, zone)
		}
		zone = named
	}
	given, err := cutSeconds(given, named)
	if err != nil {
		return "", "", err
	}
	if len(given) == len(fields) {
		for i, whole := range wholeSteps {
			if given[i] == whole.step {
				given[i] = whole.value
			}
			given[i] = word.ReplaceAllStringFunc(given[i], shortName)
		}
	}
	return strings.Join(given, " "), zone, nil
}

// cutZone removes a zone before the fields, as in Kubernetes, or after them, as in Sidekiq.
func cutZone(given []string) (rest []string, zone string) {
	if len(given) < 2 {
		return given, ""
	}
	if prefix := zonePrefix.FindStringSubmatch(given[0]); prefix != nil {
		return given[1:], spellZone(prefix[1])
	}
	last := given[len(given)-1]
	name := word.FindString(last)
	isZone := len(name) > 1 && strings.HasPrefix(last, name) && weekday(shortName(name)) < 0
	if isZone && (len(given) > len(fields) || given[0][0] == '@') {
		return given[:len(given)-1], spellZone(last)
	}
	return given, ""
}

// cutSeconds turns six fields that begin with the second 0 into five. It refuses the forms to which
// the schedulers with six or seven fields give different meanings. Its advice keeps the zone
// that the expression has named.
func cutSeconds(given []string, zone string) ([]string, error) {
	if len(given) != 6 && len(given) != 7 || given[0][0] == '@' {
		return given, nil
	}
	// AWS has a year instead of seconds, and always a question mark for one kind of day.
	isAWS := len(given) == 6 && (given[2] == "?" || given[4] == "?" || year.MatchString(given[5]))
	five := strings.Fields(strings.ReplaceAll(strings.Join(given, " "), "?", "*"))
	if !isAWS {
		five = five[1:]
	}
	five = five[:5]
	hasYear := isAWS || len(given) == 7
	days, weekdays, short := five[2], five[4], strings.Join(five, " ")
	prefix := ""
	if zone != "" {
		prefix = "CRON_TZ=" + zone + " "
	}
	// Other schedulers put the year or the seconds last. These would be strange with seconds first:
	// every day of some months, and every hour of Sunday.
	mayBeLast := !hasYear && (given[3] == "*" && given[4] != "*" && given[5] == "*" || given[2] == "*" && given[5] == "0")
	short = prefix + short
	isNumbered := strings.ContainsAny(weekdays, "01234567")
	switch {
	case strings.Contains(weekdays, "/"), isNumbered && (hasYear || given[3] == "?"):
		return nil, badExpression("have five fields, or only names such as mon-fri for the days of the week, "+
			"because schedulers with more fields number them differently; its day of the week is %s", weekdays)
	case days != "*" && weekdays != "*":
		return nil, badExpression("have five fields if it has days of the month and of the week, "+
			"because schedulers with seconds combine them differently; %q follows the rules of crontab", short)
	case hasYear:
		return nil, badExpression("have no field for the year; write %q for every year", short)
	case mayBeLast:
		return nil, badExpression("have five fields, because these six have two meanings; "+
			"write %q if the first one is for seconds, and %q otherwise", short, prefix+strings.Join(given[:5], " "))
	case strings.Trim(given[0], "0") != "":
		return nil, badExpression("have 0 in its first field, for seconds, because a schedule runs at whole minutes; "+
			"it has %s. Write %q", given[0], short)
	}
	return five, nil
}

// shortName returns the three letters for a longer name of a month or day, such as Monday or Sept.
func shortName(name string) string {
	const long = " january february march april june july august september october november december" +
		" sunday monday tuesday wednesday thursday friday saturday"
	if len(name) > 3 && strings.Contains(long, " "+strings.ToLower(name)) {
		return strings.ToLower(name[:3])
	}
	return name
}
