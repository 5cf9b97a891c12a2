package console

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

const linkTag = "fastqueue.link."

// placeholder does not match the braces of JSON and of query languages.
var placeholder = regexp.MustCompile(`\{[A-Za-z_]+\}`)

// jobLink leads from a job to another tool. A page shows its Problem instead, if it has one.
type jobLink struct{ Name, Host, Address, Problem string }

// TagWarning returns a warning if a link tag has an invalid URL, and otherwise an empty string.
func TagWarning(name, value string) string {
	u, err := url.Parse(value) // rejects braces in the scheme, host and port, so no job can change these
	isWeb := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	if !strings.HasPrefix(name, linkTag) || isWeb && u.Hostname() != "" && u.User == nil {
		return ""
	}
	return "The tag " + name + " gives no link. Set it to an http or https address with a fixed host " +
		"and no login, such as https://logs.example.com/?q={id}."
}

// Links returns the links that the tags of the job's queue describe.
func (m *message) Links() (links []jobLink) {
	values := m.linkValues()
	for _, tag := range m.Queue.Settings.GetTags() {
		name, isLink := strings.CutPrefix(tag.Name, linkTag)
		if !isLink {
			continue
		}
		l := jobLink{Name: name, Problem: TagWarning(tag.Name, tag.Value)}
		if u, err := url.Parse(tag.Value); err == nil && l.Problem == "" {
			l.Host = u.Host
			l.Address = placeholder.ReplaceAllStringFunc(tag.Value, func(field string) string {
				if value, isKnown := values[field]; !isKnown {
					l.Problem = "In the tag " + tag.Name + ", replace " + field + " with {id}, {queue}, " +
						"{key}, {group}, {trace_id}, {from}, {to}, {from_ms} or {to_ms}."
				} else if value == "" {
					l.Problem = "This job has no " + field + "."
				}
				return strings.ReplaceAll(url.QueryEscape(values[field]), "+", "%20") // also for paths
			})
		}
		links = append(links, l)
	}
	return links
}

// linkValues widens the job's times by a minute, because the clocks of workers can differ.
func (m *message) linkValues() map[string]string {
	end, trace := m.Queue.page.Now, ""
	if m.IsFinished() || m.State == fsmpb.MessageState_DEAD {
		end = time.UnixMilli(m.SinceMs)
	}
	for _, a := range m.Attributes() {
		if parts := strings.SplitN(a.Value, "-", 4); a.Name == "traceparent" && len(parts) == 4 {
			trace = parts[1]
		}
	}
	from, to := time.UnixMilli(m.Message.SentMs).Add(-time.Minute).UTC(), end.Add(time.Minute).UTC()
	return map[string]string{
		"{id}": jobid.Format(m.Number), "{queue}": m.Queue.Name, "{trace_id}": trace,
		"{key}": m.Message.Key, "{group}": m.Message.Group,
		"{from}": from.Format(time.RFC3339), "{from_ms}": fmt.Sprint(from.UnixMilli()),
		"{to}": to.Format(time.RFC3339), "{to_ms}": fmt.Sprint(to.UnixMilli()),
	}
}
