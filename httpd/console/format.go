package console

import (
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

const day = 24 * time.Hour

// toFloat converts a number of any type, because templates cannot.
func toFloat(n any) float64 { return reflect.ValueOf(n).Convert(reflect.TypeFor[float64]()).Float() }

// number formats 9412 as 9,412.
func number(n any) string { return humanize.Comma(int64(math.Round(toFloat(n)))) }

// short formats 17,140,000 as 17.1 M.
func short(n any) string {
	if f := toFloat(n); f >= 1_000 {
		return humanize.SIWithDigits(f, 1, "")
	}
	return strconv.FormatFloat(math.Round(toFloat(n)*100)/100, 'f', -1, 64)
}

// rate shows a decimal only for small numbers.
func rate(f float64) string {
	if f == 0 || f >= 100 {
		return number(f)
	}
	return strconv.FormatFloat(f, 'f', 1, 64)
}

// count returns "1 queue" or "26 queues".
func count(n any, noun string) string { return plural(n, noun, noun+"s") }

// plural returns a number with the words that fit it.
func plural(n any, one, many string) string {
	if text := number(n); text != "1" {
		return text + " " + many
	}
	return "1 " + one
}

func share(part, all any) float64 { return toFloat(part) / max(1, toFloat(all)) }

// percent rounds down, so that 100 % means all.
func percent(part, all any) string { return number(math.Floor(100*share(part, all))) + " %" }

// span formats a duration with one unit, or with two where one would drop a large part.
func span(d time.Duration) string {
	switch {
	case d < time.Second:
		return "< 1 s"
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", d/time.Second)
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min", d/time.Minute)
	case d < 2*day:
		return strings.TrimSuffix(fmt.Sprintf("%d h %d min", d/time.Hour, d%time.Hour/time.Minute), " 0 min")
	}
	return strings.TrimSuffix(fmt.Sprintf("%s %d h", count(d/day, "day"), d%day/time.Hour), " 0 h")
}

// milliseconds is span for times that can be very short.
func milliseconds(ms float64) string {
	switch {
	case ms < 1_000:
		return short(ms) + " ms"
	case ms < 20_000:
		return rate(ms/1_000) + " s"
	}
	return span(time.Duration(ms) * time.Millisecond)
}

// list returns "a, b and c".
func list(words []string, conjunction string) string {
	if n := len(words) - 1; n > 0 {
		return strings.Join(words[:n], ", ") + " " + conjunction + " " + words[n]
	}
	return strings.Join(words, "")
}

// capital begins an English word with a capital letter.
func capital(word string) string { return strings.ToUpper(word[:1]) + word[1:] }

// clip shortens a text to a number of bytes.
func clip(bytes int, text string) string {
	if len(text) <= bytes {
		return text
	}
	return strings.ToValidUTF8(text[:bytes], "") + "…"
}

// Time converts milliseconds since 1970 to the time zone of the browser.
func (p *page) Time(ms int64) time.Time { return time.UnixMilli(ms).In(p.Now.Location()) }

// Since returns how long ago a time was.
func (p *page) Since(ms int64) time.Duration { return p.Now.Sub(time.UnixMilli(ms)) }

// Until returns how far away a time is.
func (p *page) Until(ms int64) time.Duration { return -p.Since(ms) }

// When shows the time of day for today, and otherwise also the date. A time of day comes with its zone.
func (p *page) When(ms int64) string {
	switch t := p.Time(ms); {
	case ms == 0:
		return "never"
	case t.Year() != p.Now.Year():
		return t.Format("2 Jan 2006 15:04 MST")
	case t.YearDay() != p.Now.YearDay():
		return t.Format("2 Jan 15:04 MST")
	default:
		return t.Format("15:04:05 MST")
	}
}

// Moment is When for the steps of a job, which can be milliseconds or days apart.
func (p *page) Moment(ms int64) string {
	t := p.Time(ms)
	if t.Format(time.DateOnly) != p.Now.Format(time.DateOnly) {
		return t.Format("2 Jan 15:04:05 MST")
	}
	return t.Format("15:04:05.000 MST")
}
