package console

import (
	"regexp"
	"slices"
	"strings"
)

// The conditions in a link are exact, because a group or an error can contain any text. Only the
// line that a person has typed is split and trimmed.

const stateWords = `delayed|ready|leased|dead|done|cancelled|expired|finished`

var (
	typedWord       = regexp.MustCompile(`(?:"(?:[^"\\]|\\.)*"|\S)+\s*`) // quotes keep words together
	namedCondition  = regexp.MustCompile(`(?i)^(` + strings.Join(conditionNames, "|") + `):\s*(?:"([^"]+)"$|(.*))`)
	beginsCondition = regexp.MustCompile(`(?i)^(?:[\w.-]+=|(?:` + stateWords + `),?\s*$)`)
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
		begins := namedCondition.MatchString(word) || beginsCondition.MatchString(word)
		if current != "" && !lacksValue && (begins || isWholeCondition.MatchString(current)) {
			conditions, current = append(conditions, strings.TrimSuffix(strings.TrimSpace(current), ",")), ""
		}
		current += word
	}
	conditions = append(conditions, strings.TrimSpace(current))
	for i, text := range conditions {
		if named := namedCondition.FindStringSubmatch(text); named != nil {
			conditions[i] = strings.ToLower(named[1]) + ":" + named[2] + named[3]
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
