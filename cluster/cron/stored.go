package cron

import (
	"slices"
	"strconv"
	"strings"
)

// Stored schedules can have a range that leaves its field, such as the hours 24-2 or the days 5-0. Such a
// range counts on from its first value until it reaches its last one in the next round of the field.
// So the hours 25-2 are 1 and 2, and the minutes 100-30 are none. The library rejects these ranges, and so
// does a request for new times.

// bounds are the lowest and the highest value of each field.
var bounds = [len(fields)]struct{ low, high uint64 }{{0, 59}, {0, 23}, {1, 31}, {1, 12}, {0, 7}}

const (
	monthField   = 3
	weekdayField = 4
)

// CheckNewRanges returns an *Error if a valid expression has a range that leaves its field.
// It is for a normalized expression that a schedule does not have yet, because stored ones stay.
func CheckNewRanges(expression string) error {
	given := strings.Fields(expression)
	if len(given) != len(fields) {
		return nil
	}
	for i, field := range given {
		for item := range strings.SplitSeq(field, ",") {
			if _, ok := valuesOfOutsideRange(i, item); ok {
				return badExpression("have %s from %s, also at both ends of a range; it has %s", fields[i].name, fields[i].values, item)
			}
		}
	}
	return nil
}

// outsideRanges are the ranges of one field that leave it.
type outsideRanges struct {
	bits  uint64 // one for each of their values
	isAll bool   // the field has nothing else
}

// cutOutsideRanges removes these ranges from field i. If nothing else is left, it returns any valid text.
func cutOutsideRanges(i int, field string) (rest string, cut outsideRanges) {
	var others []string
	for item := range strings.SplitSeq(field, ",") {
		if bits, ok := valuesOfOutsideRange(i, item); ok {
			cut.bits |= bits
		} else {
			others = append(others, item)
		}
	}
	if cut.isAll = len(others) == 0; cut.isAll {
		return "1", cut
	}
	return strings.Join(others, ","), cut
}

// addTo completes the values that the library has found in the rest of the field.
func (r outsideRanges) addTo(bits *uint64) {
	if r.isAll {
		*bits = 0
	}
	*bits |= r.bits
}

// valuesOfOutsideRange returns a bit for each value of an item of field i. It returns false unless the item is such a range.
func valuesOfOutsideRange(i int, item string) (bits uint64, ok bool) {
	low, high := bounds[i].low, bounds[i].high
	values, stepText, hasStep := strings.Cut(item, "/")
	firstText, lastText, hasLast := strings.Cut(values, "-")
	first, hasFirst := valueIn(i, firstText)
	last, step, isValid := high, uint64(1), hasFirst && (hasLast || hasStep)
	if hasLast && isValid {
		last, isValid = valueIn(i, lastText)
	}
	if hasStep && isValid {
		step, isValid = number(stepText)
	}
	if !isValid || step == 0 || first < low || last > high || first <= high && last >= low {
		return 0, false
	}
	size := high - low + 1
	if i == weekdayField && hasLast && hasStep && first%7 != last%7 { // such a step counts Sunday once
		first, last, size = first%7, last%7, 7
		if first < last {
			first += size
		}
	}
	for n := first; n <= last+size; n += step {
		value := (n-low)%size + low
		if i == weekdayField {
			value %= 7
		}
		bits |= 1 << value
	}
	return bits, true
}

// valueIn returns the value of a number or a name in field i.
func valueIn(i int, text string) (uint64, bool) {
	if n, ok := number(text); ok {
		return n, true
	}
	switch i {
	case monthField:
		n := slices.Index(strings.Fields("jan feb mar apr may jun jul aug sep oct nov dec"), strings.ToLower(text))
		return uint64(n + 1), n >= 0
	case weekdayField:
		n := weekday(text)
		return uint64(n), n >= 0
	}
	return 0, false
}

func number(text string) (uint64, bool) {
	n, err := strconv.Atoi(text)
	return uint64(n), err == nil && n >= 0
}
