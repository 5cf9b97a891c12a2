package console

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestLinkTags(t *testing.T) {
	const wrong, key = "Set it to an http or https address", "%40b.example%2F%20%22%3F%26%23%7Bid%7D"
	for tag, want := range map[string]string{
		"https://a.example/{key}?{key}#{key}": `href="https://a.example/` + key + "?" + key + "#" + key + `"`,
		"HTTP://a.example:81/{queue}/{id}":    `/q/00000000-0000-0000-0000-00000000002f"`,
		"https://a.example:81":                ">a.example:81</a>",
		"https://a.example/{from_ms}/{to_ms}": `/60000/240000"`,
		"https://a.example/{from}/{to}":       `/1970-01-01T00%3A01%3A00Z/1970-01-01T00%3A04%3A00Z"`,
		`https://a.example/?{"q":"{queue}"}`:  `?%7b%22q%22:%22q%22%7d"`,
		"https://a.example/{trace_id}":        "This job has no {trace_id}.",
		"https://a.example/{job}":             "replace {job} with {id}",

		"": wrong, "a.example": wrong, "//a.example": wrong, "{key}": wrong,
		"javascript://a.example/%0Aalert(1)": wrong, "ftp://a.example": wrong,
		"https://{key}": wrong, "https://a.example{key}": wrong, "https://a.example:{key}": wrong,
		"https:{key}": wrong, "https:/{key}": wrong, "https:///{key}": wrong, "https://[{key}]": wrong,
		"https://a.example@b.example": wrong, `https://a.example\.b.example`: wrong,
	} {
		p := pageOfJob(&fsmpb.PeekedMessage{State: fsmpb.MessageState_DEAD, SinceMs: 180_000,
			Message: &fsmpb.Message{SentMs: 120_000, Key: `@b.example/ "?&#{id}`}}, fsmpb.Verb_RECEIVE)
		p.Queues[0].Settings.Tags = []*fsmpb.Tag{{Name: "fastqueue.link.logs", Value: tag}, {Name: "wiki", Value: "https://c.example"}}
		var html strings.Builder
		var err error
		if p.Data, err = journey(p); err == nil {
			err = templates().ExecuteTemplate(&html, "journey.html", p)
		}
		_, got, _ := strings.Cut(html.String(), `id="links"`)
		got, _, _ = strings.Cut(got, "</dl>")
		wantsLink := !strings.Contains(want, " ")
		if err != nil || !strings.Contains(got, want) || strings.Contains(got, "href") != wantsLink {
			t.Errorf("%s gives %s, %v, want %s", tag, got, err, want)
		}
	}
}
