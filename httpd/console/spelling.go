package console

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Pages indent JSON, but a filter compares with the stored body, whose spaces depend on the
// producer. A filter can delete, so it keeps that meaning, and a list links to the filters for other
// spellings instead.

// beginsInString matches a part of JSON whose first quote closes a string, and plain text.
var beginsInString = regexp.MustCompile(`^[^"]*"\s*([:,}\]]|$)|^[^"\[{]*[\pL:][^"]*$`)

// Spellings returns the page's text conditions as other messages may spell them, with links.
func (p *page) Spellings() (offers []result) {
	conditions := p.Conditions()
	for i, condition := range first(20, conditions) {
		name, text := parseCondition(condition)
		attribute, _, _ := strings.Cut(text, "=")
		isMisread := name == "attribute" && strings.Contains(attribute, `"`) // such as "url": "/?a=b"
		if name != "text" && !isMisread {
			continue
		}
		for _, spelling := range spellingsOf(text) {
			other := slices.Clone(conditions)
			other[i] = "text:" + spelling
			if (spelling != text || isMisread) && p.mayMatch(other) {
				query := url.Values{"name": p.Query["name"], "q": other}
				offers = append(offers, result{Text: spelling, Link: withQuery(Path+p.Route, query)})
			}
		}
	}
	return offers
}

// mayMatch reports whether the page would list a message for these conditions, or offer to search on.
func (p *page) mayMatch(conditions []string) bool {
	f, err := filterOf(conditions, p.Now)
	if err != nil {
		return false
	}
	queues := []*queue{p.Queue}
	if p.Route == "/dead-letters" {
		queues = first(maxDeadQueues, p.queuesWithDead(f.queue))
		f.query.State = fsmpb.MessageState_DEAD.Enum()
	}
	return slices.ContainsFunc(queues, func(q *queue) bool {
		found, next, _ := q.peek(f.query, nil, 1) // the list shows errors
		return len(found) > 0 || next != nil
	})
}

// spellingsOf returns a part of JSON as common encoders write it: compact or with single spaces.
func spellingsOf(text string) []string {
	all := []string{respaced(text, ""), respaced(text, " ")}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(one string) bool { return one == "" })
}

// respaced removes the spaces outside strings, and puts gap behind colons and commas.
func respaced(text, gap string) string {
	var out strings.Builder
	inString, isEscaped := beginsInString.MatchString(text), false
	for _, r := range text {
		switch {
		case inString:
			out.WriteRune(r)
			inString = isEscaped || r != '"'
			isEscaped = !isEscaped && r == '\\'
		case r == ':' || r == ',':
			out.WriteString(string(r) + gap)
		case !unicode.IsSpace(r):
			out.WriteRune(r)
			inString = r == '"'
		}
	}
	return strings.TrimSpace(out.String())
}
