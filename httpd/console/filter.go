package console

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/query"
	"github.com/fastqueue/fastqueue/internal/input"
)

// A filter is a list of conditions in the parameter q. For messages, a condition is NAME:VALUE, a state, ATTRIBUTE=VALUE or a part
// of the body. For other lists, it is a part of a row.

var conditionNames = []string{"state", "group", "worker", "error", "text", "attribute", "attempts", "age", "after", "before", "queue", "set", "waits-for",
	"since-after", "since-before", "error-pattern"}

// stateOf reads a state that a filter can name.
func stateOf(text string) (state fsmpb.MessageState, ok bool) {
	n, ok := fsmpb.MessageState_value[strings.ToUpper(text)]
	state = fsmpb.MessageState(n)
	return state, ok && state != fsmpb.MessageState_MOVED
}

// isFinished reports whether a state of a message or of a filter means finished jobs.
func isFinished(state fsmpb.MessageState) bool { return state > fsmpb.MessageState_DEAD }

func parseCondition(text string) (name, value string) {
	name, value, _ = strings.Cut(text, ":")
	_, isState := stateOf(text)
	switch {
	case slices.Contains(conditionNames, name) && strings.TrimSpace(value) != "":
		return name, value
	case isState:
		return "state", text
	case strings.Index(text, "=") > 0:
		return "attribute", text
	}
	return "text", text
}

// subjectOf names what a condition is about. Of several conditions with one subject, the last one counts.
func subjectOf(condition string) string {
	name, value := parseCondition(condition)
	switch name {
	case "attribute":
		attribute, _, _ := strings.Cut(value, "=")
		return name + attribute
	case "text":
		return name + value
	}
	return name
}

// filtersMessages reports whether the conditions of the page are those for messages.
func (p *page) filtersMessages() bool { return p.Route == "/queue" || p.Route == "/dead-letters" }

// Conditions returns the conditions that the page's filter applies.
func (p *page) Conditions() (conditions []string) {
	for _, text := range p.Query["q"] {
		if p.filtersMessages() {
			conditions = slices.DeleteFunc(conditions, func(earlier string) bool { return subjectOf(earlier) == subjectOf(text) })
		}
		if text != "" {
			conditions = append(conditions, text)
		}
	}
	return conditions
}

// ShowsFinished reports whether the page lists the finished jobs of a queue. A list never has both them and other messages.
func (p *page) ShowsFinished() bool {
	f, err := filterOf(p.Conditions(), p.Now)
	return p.Route == "/queue" && err == nil && isFinished(f.query.GetState())
}

// matches reports whether the words of a row contain all conditions.
func (p *page) matches(words string) bool {
	return !slices.ContainsFunc(strings.Fields(strings.Join(p.Query["q"], " ")), func(text string) bool {
		return !strings.Contains(strings.ToLower(words), strings.ToLower(text))
	})
}

// filterField is the field of a filter with its tokens.
type filterField struct {
	Label, Hint string
	Kept        url.Values
	Tokens      []token
}

type token struct{ Name, Value, Without string }

// Filter returns the field for the page's filter.
func (p *page) Filter(label, hint string) filterField {
	f := filterField{Label: label, Hint: hint, Kept: url.Values{"q": p.Conditions()}}
	for _, name := range []string{"name", "view", "sort"} {
		f.Kept[name] = p.Query[name]
	}
	conditions := p.Conditions()
	for i, text := range first(20, conditions) {
		others := maps.Clone(f.Kept)
		others["q"] = slices.Concat(conditions[:i], conditions[i+1:])
		t := token{Value: text, Without: withQuery(Path+p.Route, others)}
		if p.filtersMessages() {
			t.Name, t.Value = parseCondition(text)
		}
		f.Tokens = append(f.Tokens, t)
	}
	return f
}

// filter selects messages, in the three forms that queries, the v1 API and the command line need.
type filter struct {
	query *fsmpb.MessageFilter
	json  object
	flags []string
	queue string // empty: any

	vague error // why the filter may only show messages
}

// filterOf reads conditions. A later one replaces an earlier one with the same subject.
func filterOf(conditions []string, now time.Time) (*filter, error) {
	f := &filter{query: &fsmpb.MessageFilter{}, json: object{"State": "any"}}
	attributes, times := map[string]string{}, map[string]string{}
	for _, text := range conditions {
		name, value := parseCondition(text)
		switch name {
		case "queue":
			f.queue = value
			continue
		case "state":
			value = strings.ToLower(strings.TrimSpace(value))
			state, ok := stateOf(value)
			if !ok {
				return nil, invalid("A state is delayed, ready, leased, dead, done, cancelled, expired or finished.")
			}
			f.query.State, f.json["State"] = state.Enum(), value
		case "group":
			f.query.Group, f.json["MessageGroupId"] = value, value
		case "set":
			f.query.Set, f.json["Set"] = value, value
		case "waits-for":
			f.query.WaitName, f.json["WaitName"] = value, value
		case "worker":
			f.query.Worker, f.json["Worker"] = value, value
		case "error":
			f.query.Error, f.json["Error"] = value, value
		case "error-pattern":
			f.query.ErrorPattern, f.json["ErrorPattern"] = value, value
		case "text":
			if f.query.Text == "" {
				f.query.Text, f.json["Text"] = value, value
			} else {
				f.query.MoreTexts = append(f.query.MoreTexts, value)
				f.json["MoreTexts"] = f.query.MoreTexts
			}
		case "attribute":
			attribute, wanted, _ := strings.Cut(value, "=")
			attributes[attribute], f.json["Attributes"] = wanted, attributes
		case "attempts":
			n := whole(value)
			if n == 0 || n > math.MaxInt32 {
				return nil, invalid("Write the smallest number of attempts like this: attempts:2")
			}
			name, f.query.MinAttempts, f.json["MinAttempts"] = "min-attempts", uint32(n), n
		case "age", "after", "before", "since-after", "since-before":
			times[name] = value
			continue
		}
		f.flags = append(f.flags, "--"+name, value)
	}
	for name, value := range attributes {
		f.query.Attributes = append(f.query.Attributes, &fsmpb.Attribute{Name: name, Value: &fsmpb.Attribute_StringValue{StringValue: value}})
	}
	if f.query.State == nil {
		f.flags = append(f.flags, "--state", "any")
	}
	return f, f.limitTimes(times, now)
}

// limitTimes adds the conditions on times. With both age and before, the earlier time counts.
func (f *filter) limitTimes(conditions map[string]string, now time.Time) error {
	f.vague = cmp.Or(input.CheckStart(conditions["after"]), input.CheckStart(conditions["since-after"]))
	times := map[string]time.Time{}
	for _, name := range slices.Sorted(maps.Keys(conditions)) {
		at, err := pastTime(conditions[name], now, name == "age")
		start := times[strings.TrimSuffix(name, "before")+"after"]
		if today, err := timeOn(now, conditions[name]); err == nil && !at.After(start) {
			at = today // at noon, after:09:00 and before:17:00 both mean today
		}
		switch {
		case err != nil && name == "age":
			return invalid("Write the lowest age like this: age:90s, age:15m, age:2h or age:7d")
		case err != nil:
			return invalid(fmt.Sprintf("Write the time like this: %[1]s:09:00, %[1]s:2030-12-24 18:00, %[1]s:today, or %[1]s:2h for two hours ago", name))
		}
		times[name] = at.Truncate(time.Second)
	}
	if age, ok := times["age"]; ok && (times["before"].IsZero() || age.Before(times["before"])) {
		times["before"] = age
	}
	for _, kind := range []string{"", "since-"} {
		if after, before := times[kind+"after"], times[kind+"before"]; !after.IsZero() && !before.IsZero() && !after.Before(before) {
			return invalid("The time range is empty, because it does not end after its start.")
		}
	}
	f.query.SentAfterMs = f.addTime(times["after"], "SentAfter", "--sent-after")
	f.query.SentBeforeMs = f.addTime(times["before"], "SentBefore", "--sent-before")
	f.query.SinceAfterMs = f.addTime(times["since-after"], "SinceAfter", "--since-after")
	f.query.SinceBeforeMs = f.addTime(times["since-before"], "SinceBefore", "--since-before")
	return nil
}

// addTime adds a time to the request and the flags, and returns it for the query. A zero time is no condition.
func (f *filter) addTime(at time.Time, field, flag string) int64 {
	if at.IsZero() {
		return 0
	}
	text := at.UTC().Format(time.RFC3339Nano)
	f.json[field], f.flags = text, append(f.flags, flag, text)
	return max(1, at.UnixMilli())
}

// hasErrorPatterns reports whether the cluster can filter by the pattern of an error. During an
// upgrade, pages compare the patterns themselves, and actions name each job.
func (p *page) hasErrorPatterns() bool { return p.Cluster.Level >= fsm.ErrorPatternLevel }

// canChange reports whether a message can begin or cease to match the filter.
func (f *filter) canChange() bool {
	q := f.query
	return q.State != nil || q.Worker+q.Error+q.ErrorPattern+q.WaitName != "" || q.MinAttempts > 0 || query.LimitsSince(q)
}

// freeze lowers an upper limit on times of the query, so that it leaves out what happens after atMS.
func (f *filter) freeze(atMS int64, limitMS *int64, field, flag string) {
	if *limitMS != 0 && *limitMS <= atMS {
		return
	}
	if i := slices.Index(f.flags, flag); i >= 0 && *limitMS != 0 {
		f.flags = slices.Delete(f.flags, i, i+2)
	}
	*limitMS = f.addTime(time.UnixMilli(atMS+1), field, flag)
}

// pastTime reads an age or, unless isAge, any limit of a filter. A time of day means the latest such time.
func pastTime(text string, now time.Time, isAge bool) (time.Time, error) {
	if isAge {
		age, err := input.Age(text)
		return now.Add(-age), err
	}
	at, err := timeOn(now, text)
	switch {
	case err != nil:
		return input.PastTime(text, now)
	case at.After(now):
		return timeOn(now.AddDate(0, 0, -1), text)
	}
	return at, nil
}

// timeOn reads a time of day on the date of another time.
func timeOn(date time.Time, text string) (time.Time, error) {
	if !strings.Contains(text, ":") { // Time would take a zone alone, or a signed number as its offset
		return time.Time{}, errors.New("no time of day")
	}
	return input.Time(date.Format(time.DateOnly)+" "+strings.TrimSpace(text), date.Location())
}

// matching counts the messages that a filter selects. If it has to read more than limit, the number is only a lower bound.
func (q *queue) matching(f *filter, limit int) (n uint64, exact bool, err error) {
	switch {
	case len(f.json) == 1 && f.query.GetState() == fsmpb.MessageState_FINISHED:
		return q.Finished, true, nil
	case len(f.json) > 1, isFinished(f.query.GetState()):
		found, next, err := q.peek(f.query, nil, limit)
		return uint64(len(found)), next == nil, err
	case f.query.State == nil:
		return q.Length(), true, nil
	}
	return [...]uint64{q.Ready, q.Delayed, q.Leased, q.Dead}[*f.query.State], true, nil
}

// The conditions in a link are exact, because a group or an error can contain any text. Only the
// line that a person has typed is split and trimmed.

const stateWords = `delayed|ready|leased|dead|done|cancelled|expired|finished`

var (
	typedWord       = regexp.MustCompile(`(?:"(?:[^"\\]|\\.)*"|\S)+\s*`) // quotes keep words together
	namedCondition  = regexp.MustCompile(`(?i)^(` + strings.Join(conditionNames, "|") + `):\s*(?:"([^"]+)"$|(.*))`)
	beginsAttribute = regexp.MustCompile(`^[\w.-]+=`)
	typedAttribute  = regexp.MustCompile(`^([\w.-]+)\s*=\s*(?:"([^"]+)"$|(.+))`)
	isStateWord     = regexp.MustCompile(`(?i)^(?:` + stateWords + `),?\s*$`)
	// After error: or text:, a word such as "expired" is a state only behind a comma or a closing quote.
	takesStateWords = regexp.MustCompile(`(?i)^(?:error|error-pattern|text):.*[^,"\s]\s+$`)
	// A state or a name without spaces ends after one word. Other conditions, except texts and errors, end at a comma.
	isWholeCondition = regexp.MustCompile(`(?i)^(?:(?:` + stateWords + `),?|(?:state|queue|set|attempts):\s*\S+|` +
		`(?:[\w.-]+=|(?:group|worker|waits-for|age|(?:since-)?(?:after|before)):).*,)\s+$`)
)

// splitTyped returns the conditions in a line such as "dead, group: shop-17 type=order".
func splitTyped(line string) (conditions []string) {
	current := ""
	for _, word := range typedWord.FindAllString(line, -1) {
		named := namedCondition.FindStringSubmatch(current)
		lacksValue := named != nil && named[2]+named[3] == ""
		isState := isStateWord.MatchString(word) && !takesStateWords.MatchString(current)
		begins := isState || namedCondition.MatchString(word) || beginsAttribute.MatchString(word)
		if current != "" && !lacksValue && (begins || isWholeCondition.MatchString(current)) {
			conditions, current = append(conditions, strings.TrimSuffix(strings.TrimSpace(current), ",")), ""
		}
		current += word
	}
	conditions = append(conditions, strings.TrimSpace(current))
	for i, text := range conditions {
		if named := namedCondition.FindStringSubmatch(text); named != nil {
			conditions[i] = strings.ToLower(named[1]) + ":" + named[2] + named[3]
		} else if typed := typedAttribute.FindStringSubmatch(text); typed != nil && typed[1] == "group" { // as in the setting labels
			conditions[i] = "group:" + typed[2] + typed[3]
		} else if typed != nil {
			conditions[i] = typed[1] + "=" + typed[2] + typed[3]
		}
	}
	return conditions
}

// pageOfTyped returns the address with exact conditions if the filter's form has sent the request.
// Otherwise it returns "". The typed line is the last q of the form.
func (p *page) pageOfTyped() string {
	all := p.Query["q"]
	if !p.Query.Has("typed") || len(all) == 0 {
		return ""
	}
	if last := len(all) - 1; p.filtersMessages() {
		p.Query["q"] = slices.Concat(all[:last], splitTyped(all[last]))
	}
	return p.With(append(each("q", p.Conditions()), "q", "", "typed", "")...)
}
