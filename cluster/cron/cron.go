// Package cron computes the planned times of schedules.
//
// Only the node that receives a request and the leader use it. The state machine gets the planned times from them, because nodes
// can know different rules for the same time zone.
package cron

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	cron "github.com/netresearch/go-cron"
)

const (
	maxExpressionBytes = 200
	// searchYears reaches from one 29 February to the next on the same day of the week, also around the year 2100.
	searchYears = 41
	allHours    = 1<<24 - 1
	day         = 24 * time.Hour
)

var parser = cron.MustNewParser(cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.DowOrDom | cron.DomL).WithMaxSearchYears(searchYears)

// fields are the parts of an expression. longer is what users mean by a step as long as the field.
var fields = [...]struct{ name, values, longer string }{
	{"a minute", "0 to 59", `"0 * * * *" for every hour, or "0 */2 * * *" for every second one`},
	{"an hour", "0 to 23", `"0 0 * * *" for every day, or "0 0 */2 * *" for every second one`},
	{"a day of the month", "1 to 31 or L for the last one", `"0 0 1 * *" for every month`},
	{"a month", "1 to 12 or jan to dec", `"0 0 1 1 *" for every year`},
	{"a day of the week", "0 to 7 or sun to sat", `"0 0 * * sun" for every week`},
}

// names are the short forms of crontab.
var names = map[string]string{
	"@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@weekly": "0 0 * * 0", "@monthly": "0 0 1 * *",
	"@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *",
}

// Plan is a cron expression in a time zone.
type Plan struct {
	clock     *cron.SpecSchedule // gets the digits that clocks in the zone show, as a time in UTC
	zone      *time.Location
	everyHour bool
}

// Parse reads an expression with the five fields of crontab, or a name such as @daily. An error completes the sentence "The
// expression must ...". It also reads the ranges that only stored schedules may have (see CheckNewRanges).
func Parse(expression string, zone *time.Location) (*Plan, error) {
	if len(expression) > maxExpressionBytes {
		return nil, fmt.Errorf("have at most %d characters; it has %d", maxExpressionBytes, len(expression))
	}
	given := strings.Fields(expression)
	if len(given) > 0 && given[0][0] == '@' {
		long := names[strings.ToLower(given[0])]
		if long == "" || len(given) > 1 {
			return nil, fmt.Errorf(`be @hourly, @daily, @weekly, @monthly or @yearly, or have five fields, such as "*/5 * * * *" for every five minutes; it is %s`, strings.Join(given, " "))
		}
		given = strings.Fields(long)
	}
	if len(given) != len(fields) {
		return nil, fmt.Errorf(`have five fields: minute, hour, day of the month, month and day of the week, such as "15 2 * * *" for every day at 02:15; it has %d`, len(given))
	}
	// In crontab, both fields of the day must match if one of them begins with *, also as */2.
	needsBothDays := given[2][0] == '*' || given[4][0] == '*'
	var outside [len(fields)]outsideRanges
	for i := range given {
		given[i], outside[i] = cutOutsideRanges(i, given[i])
		if err := checkField(i, given[i]); err != nil {
			return nil, err
		}
	}
	parsed, err := parser.Parse(strings.Join(given, " "))
	if err != nil {
		return nil, err
	}
	clock, ok := parsed.(*cron.SpecSchedule)
	if !ok {
		return nil, errors.New("it has no fields")
	}
	clock.DowOrDom = !needsBothDays
	for i, bits := range []*uint64{&clock.Minute, &clock.Hour, &clock.Dom, &clock.Month, &clock.Dow} {
		outside[i].addTo(bits)
	}
	return &Plan{clock: clock, zone: zone, everyHour: clock.Hour&allHours == allHours}, nil
}

// checkField returns an error if a text is not valid as field i of an expression.
func checkField(i int, text string) error {
	valid := func(text string) bool {
		all := []string{"*", "*", "*", "*", "*"}
		all[i] = text
		_, err := parser.Parse(strings.Join(all, " "))
		return err == nil && !slices.Contains(strings.Split(text, ","), "")
	}
	if valid(text) {
		return nil
	}
	f := fields[i]
	for item := range strings.SplitSeq(text, ",") {
		values, stepText, _ := strings.Cut(item, "/")
		if step, _ := strconv.Atoi(stepText); step < 2 || valid(item) || !valid(values) || !valid(values+"/1") {
			continue
		}
		if values == "*" {
			return fmt.Errorf("have a step that is shorter than its field; it has %s for %s. Write %s", item, f.name, f.longer)
		}
		first, _, _ := strings.Cut(values, "-")
		return fmt.Errorf("have a step that is shorter than its range; it has %s for %s. Write %s for the first value alone", item, f.name, first)
	}
	return fmt.Errorf("have %s from %s, or a list (1,2), a range (1-5), a step (*/2) or *; it has %s", f.name, f.values, text)
}

// weekday returns 0 to 6 for the name or number of a day, and -1 for other texts.
func weekday(text string) int {
	if n, err := strconv.Atoi(text); err == nil {
		return n % 7
	}
	return slices.Index([]string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}, strings.ToLower(text))
}

// Next parses a valid expression and returns the first planned time after t.
func Next(expression, zone string, t time.Time) (time.Time, error) {
	return new(Cache).Next(expression, zone, t)
}

// Next returns the first planned time after t, or the zero time if there is none.
//
// When clocks go forward, the times that they skip move on by as much. When clocks go back, the repeated times count once, unless
// the plan includes every hour of the day.
func (p *Plan) Next(t time.Time) time.Time {
	// Each round searches a period in which the zone has one offset.
	for from := t.Truncate(time.Second).Add(time.Second).In(p.zone); ; {
		start, end := from.ZoneBounds()
		if !end.IsZero() && !end.After(from) { // Go can end the period a day early in a leap year
			end = from.Add(day)
		}
		next := p.nextInPeriod(from, start)
		if next.IsZero() || end.IsZero() || next.Before(end) {
			return next
		}
		from = end
	}
}

// nextInPeriod returns the first planned time at or after from, if the clocks do not change again. They last changed at start.
func (p *Plan) nextInPeriod(from, start time.Time) time.Time {
	now, before := offset(from), offset(start.Add(-time.Second))
	if start.IsZero() {
		before = now
	}
	if repeatedUntil := start.Add(before - now); !p.everyHour && from.Before(repeatedUntil) {
		from = repeatedUntil
	}
	next := p.nextAtOffset(from, now)
	if skippedUntil := start.Add(now - before); from.Before(skippedUntil) {
		if skipped := p.nextAtOffset(from, before); skipped.Before(skippedUntil) && skipped.Before(next) {
			return skipped
		}
	}
	return next
}

// nextAtOffset returns the first time at or after from at which a clock with this offset shows planned digits.
func (p *Plan) nextAtOffset(from time.Time, offset time.Duration) time.Time {
	digits := p.clock.Next(from.UTC().Add(offset - time.Second))
	if digits.IsZero() {
		return digits
	}
	return digits.Add(-offset).In(p.zone)
}

// offset returns how far the clocks in the time zone of t are ahead of UTC.
func offset(t time.Time) time.Duration {
	_, seconds := t.Zone()
	return time.Duration(seconds) * time.Second
}
