//go:build system

package compatibility

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// changing are the fields that change with time or by reading.
var changing = []string{"oldest_message_age", "long_polls", "last_used", "count"}

// ofStall matches the facts about what a stalled queue delivers, which can depend on the level.
var ofStall = regexp.MustCompile(regexp.QuoteMeta(stalledQueue) + `\]\.(stalled|held_back|demand) = `)

// contents returns everything that the API shows of the stored data, with a fact for each value. A later version can show more.
func (c *cluster) contents() facts {
	c.t.Helper()
	f := facts{}
	read := func(method, path, body string) map[string]any {
		var response map[string]any
		must(c.t, json.Unmarshal([]byte(c.request(method, path, body)), &response))
		f.addJSON(path+" ", response)
		return response
	}
	for _, path := range []string{"/v1/auth/users", "/v1/auth/api-keys", "/v1/cluster/join-tokens", "/v1/schedules", "/v1/tasks", "/v1/audit"} {
		read(http.MethodGet, path, "")
	}
	queues := "/v1/queues?details=true&prefix=" + stockPrefix
	if c.hasLevel3Data() {
		queues += "&temporary=true"
	}
	for _, q := range read(http.MethodGet, queues, "")["queues"].([]any) {
		name := q.(map[string]any)["name"].(string)
		if q.(map[string]any)["topic"] == true || q.(map[string]any)["limiter"] == true {
			continue
		}
		read(http.MethodGet, "/v1/queues/"+name+"/groups", "")
		if limit, _ := q.(map[string]any)["max_schedules"].(float64); limit > 0 {
			read(http.MethodGet, "/v1/queues/"+name+"/schedules", "")
		}
		page := read(http.MethodPost, "/v1/queue/"+name, `{"Action": "PeekMessage", "Filter": {"State": "any"}, "MaxNumberOfMessages": 100}`)
		for _, item := range page["Messages"].([]any) {
			// Only a peek at a single job shows its step records.
			if job := item.(map[string]any); job["StepCount"] != nil {
				id := job["MessageId"].(string)
				read(http.MethodPost, "/v1/queue/"+name+"#"+id, `{"Action": "PeekMessage", "MessageId": "`+id+`"}`)
			}
		}
		if q.(map[string]any)["finished"] != 0.0 && c.hasLevel2Data() { // the fragment only names the facts
			read(http.MethodPost, "/v1/queue/"+name+"#finished", `{"Action": "PeekMessage", "Filter": {"State": "finished"}, "MaxNumberOfMessages": 100}`)
		}
	}
	if c.hasLevel2Data() {
		read(http.MethodGet, "/v1/auth/issuers", "")
		for set, err := range c.admin().Sets(c.t.Context()) {
			if must(c.t, err); strings.HasPrefix(set.Name, stockPrefix) {
				read(http.MethodGet, "/v1/sets/"+set.Name, "")
			}
		}
	}
	if c.hasLevel4Data() {
		read(http.MethodGet, "/v1/quotas", "")
		maps.DeleteFunc(f, func(fact string, _ bool) bool { return ofStall.MatchString(fact) })
	}
	return f.requireSome(c.t, 500)
}

// addJSON adds all values in a JSON value. It names the items of a list by their IDs or names, or else by their positions.
func (f facts) addJSON(at string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			if !slices.Contains(changing, name) {
				f.addJSON(at+"."+name, field)
			}
		}
	case []any:
		named := false
		for i, item := range value {
			var key any = i
			object, _ := item.(map[string]any)
			for _, field := range []string{"id", "username", "name", "prefix"} {
				if object[field] != nil {
					key, named = object[field], true
				}
			}
			f.addJSON(fmt.Sprintf("%s[%v]", at, key), item)
		}
		if !named {
			f.add("%s has %d items", at, len(value))
		}
	default:
		f.add("%s = %v", at, value)
	}
}

// particulars are the parts of a fact that differ between two items of the same kind.
var particulars = regexp.MustCompile(`(?s)` + stockPrefix + `\w+-|#[0-9a-f-]{16,}|\[[^]]*\]| = .*| has \d+ items`)

// onlyFieldsOf returns the facts about fields that other contents have, too.
func (f facts) onlyFieldsOf(other facts) facts {
	fields, kept := facts{}, facts{}
	for fact := range other {
		fields[particulars.ReplaceAllString(fact, "")] = true
	}
	for fact := range f {
		if fields[particulars.ReplaceAllString(fact, "")] {
			kept[fact] = true
		}
	}
	return kept
}

// onlyInOlderReleases matches what only older releases show: the fields of a user that they derived from its permissions and API
// keys, and a queue's edition 1.
var onlyInOlderReleases = regexp.MustCompile(`^/v1/auth/users \.users\[[^]]*\]\.(role|api_keys) = |\.queues\[[^]]*\]\.edition = 1$`)

var (
	timeOfState = regexp.MustCompile(`^(.*)\.(Since|Until|Version) = `)
	awaitsKey   = regexp.MustCompile(`^(.*)\.Progress = waits (until the earlier job with its key|for the result of job)`)
)

// requireContents ends the test unless the cluster still has all of its earlier contents.
func (c *cluster) requireContents(when string, before facts) {
	c.t.Helper()
	// A job that awaits its key looks again each minute, which renews its times and its version.
	waiting := facts{}
	for fact := range before {
		if job := awaitsKey.FindStringSubmatch(fact); job != nil {
			waiting[job[1]] = true
		}
	}
	mayChange := func(fact string) bool {
		job := timeOfState.FindStringSubmatch(fact)
		return onlyInOlderReleases.MatchString(fact) || job != nil && waiting[job[1]]
	}
	if lost := slices.DeleteFunc(before.without(c.contents()), mayChange); len(lost) > 0 {
		c.t.Fatalf("%s, %d stored values are lost or changed, such as:\n%s", when, len(lost), strings.Join(lost[:min(len(lost), 20)], "\n"))
	}
}
