//go:build long

package cron

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// naiveField is a field of crontab together with the values that it means.
type naiveField struct {
	text   string
	values [60]bool
}

// randomField returns a field for the values from low to high. Ranges can wrap around.
func randomField(r *rand.Rand, low, high int) (f naiveField) {
	size := high - low + 1
	add := func(from, length, step int) {
		for i := 0; i < length; i += step {
			f.values[low+(from-low+i)%size] = true
		}
	}
	switch step := 2 + r.IntN(size/2); r.IntN(5) {
	case 0, 1:
		add(low, size, 1)
		f.text = "*"
	case 2:
		add(low, size, step)
		f.text = fmt.Sprintf("*/%d", step)
	default:
		var items []string
		for range 1 + r.IntN(2) {
			from, length := low+r.IntN(size), 1+r.IntN(size)
			to := low + (from-low+length-1)%size
			switch {
			case r.IntN(2) == 0:
				add(from, 1, 1)
				items = append(items, fmt.Sprint(from))
			case length > step:
				add(from, length, step)
				items = append(items, fmt.Sprintf("%d-%d/%d", from, to, step))
			default:
				add(from, length, 1)
				items = append(items, fmt.Sprintf("%d-%d", from, to))
			}
		}
		f.text = strings.Join(items, ",")
	}
	return f
}

type naivePlan struct {
	minute, hour, day, month, weekday naiveField
	toNextMonth                       int    // also matches this many days before the first of a month; 0: it does not
	name                              string // replaces the fields in the expression
}

// randomPlan returns a plan in which the day can also count from the end of the month.
func randomPlan(r *rand.Rand) *naivePlan {
	p := &naivePlan{minute: randomField(r, 0, 59), hour: randomField(r, 0, 23), day: randomField(r, 1, 31), month: randomField(r, 1, 12), weekday: randomField(r, 0, 6)}
	if r.IntN(3) > 0 {
		return p
	}
	last := "L"
	if p.toNextMonth = 1; r.IntN(3) == 0 {
		p.toNextMonth += 1 + r.IntN(30)
		last = fmt.Sprintf("L-%d", p.toNextMonth-1)
	}
	if r.IntN(2) == 0 {
		p.day = naiveField{text: last}
	} else {
		p.day.text += "," + last
	}
	return p
}

// namedPlans returns the plans that have a name.
func namedPlans() []*naivePlan {
	all := naiveField{text: "*", values: [60]bool(slices.Repeat([]bool{true}, 60))}
	zero, one := naiveField{text: "0", values: [60]bool{0: true}}, naiveField{text: "1", values: [60]bool{1: true}}
	return []*naivePlan{
		{zero, all, all, all, all, 0, "@hourly"}, {zero, zero, all, all, all, 0, "@daily"}, {zero, zero, all, all, all, 0, "@midnight"},
		{zero, zero, all, all, zero, 0, "@weekly"}, {zero, zero, one, all, all, 0, "@monthly"},
		{zero, zero, one, one, all, 0, "@yearly"}, {zero, zero, one, one, all, 0, "@annually"},
	}
}

func (p *naivePlan) String() string {
	if p.name != "" {
		return p.name
	}
	return strings.Join([]string{p.minute.text, p.hour.text, p.day.text, p.month.text, p.weekday.text}, " ")
}

// matches reports whether a clock that shows these digits starts the job.
func (p *naivePlan) matches(digits time.Time) bool {
	if !p.minute.values[digits.Minute()] || !p.hour.values[digits.Hour()] || !p.month.values[digits.Month()] {
		return false
	}
	day, weekday := p.day.values[digits.Day()], p.weekday.values[digits.Weekday()]
	if p.toNextMonth > 0 {
		first := time.Date(digits.Year(), digits.Month()+1, 1, 0, 0, 0, 0, time.UTC)
		day = day || first.AddDate(0, 0, -p.toNextMonth).YearDay() == digits.YearDay()
	}
	if p.day.text[0] == '*' || p.weekday.text[0] == '*' {
		return day && weekday
	}
	return day || weekday
}

// runs looks at the clocks of a zone once a minute, and follows the rules in docs/schedules.md.
func (p *naivePlan) runs(zone *time.Location, from, to time.Time) (runs []int64) {
	everyHour := !slices.Contains(p.hour.values[:24], false)
	var highest time.Time // of the digits so far
	for t := from.Add(-day); t.Before(to.Add(day)); t = t.Add(time.Minute) {
		_, offset := t.In(zone).Zone()
		digits := t.Add(time.Duration(offset) * time.Second)
		for skipped := highest.Add(time.Minute); !highest.IsZero() && skipped.Before(digits); skipped = skipped.Add(time.Minute) {
			if p.matches(skipped) {
				runs = append(runs, t.Add(skipped.Sub(highest)-time.Minute).Unix())
			}
		}
		first := digits.After(highest)
		if p.matches(digits) && (first || everyHour) {
			runs = append(runs, t.Unix())
		}
		if first {
			highest = digits
		}
	}
	slices.Sort(runs)
	return slices.DeleteFunc(slices.Compact(runs), func(run int64) bool { return run <= from.Unix() || run >= to.Unix() })
}

func TestPlansMatchNaiveModel(t *testing.T) {
	zones := []string{"UTC", "Europe/Berlin", "America/Santiago", "Australia/Lord_Howe", "Africa/Cairo", "America/Havana", "Antarctica/Troll", "Pacific/Chatham"}
	r := rand.New(rand.NewPCG(1, 1))
	plans := namedPlans()
	for range 64 {
		plans = append(plans, randomPlan(r))
	}
	for i, naive := range plans {
		zone, err := Zone(zones[i%len(zones)])
		if err != nil {
			t.Fatal(err)
		}
		p, err := Parse(naive.String(), zone)
		if err != nil {
			t.Fatalf("%q: %v", naive, err)
		}
		from := time.Date(2026+r.IntN(20), time.Month(1+r.IntN(12)), 1, 0, 0, 0, 0, time.UTC)
		to := from.AddDate(1, 0, 0)
		at := from
		for _, run := range naive.runs(zone, from, to) {
			want := time.Unix(run, 0).In(zone)
			if got := p.Next(at); !got.Equal(want) {
				t.Errorf("%q in %s after %s: got %s, want %s", naive, zone, at, got, want)
			}
			at = want
		}
		if got := p.Next(at); !got.IsZero() && got.Before(to) {
			t.Errorf("%q in %s after %s: got %s, want no time before %s", naive, zone, at, got, to)
		}
		if t.Failed() {
			return
		}
	}
}
