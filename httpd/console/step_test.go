package console

import (
	"bytes"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	kindSleep, kindSignal, kindTimeout = fsmpb.StepKind_SLEEP, fsmpb.StepKind_SIGNAL, fsmpb.StepKind_TIMEOUT
	kindCall, kindChild                = fsmpb.StepKind_CALL, fsmpb.StepKind_CHILD
	stateDelayed                       = fsmpb.MessageState_DELAYED
)

// pageOfJob returns a page of the user 1 on which the queue q has this job under the ID 2f.
func pageOfJob(job *fsmpb.PeekedMessage, can fsmpb.Verb) *page {
	if job.Number, job.StepCount = 0x2f, uint32(len(job.Steps)); job.Message == nil {
		job.Message = &fsmpb.Message{SentMs: 1, Sender: 1}
	}
	job.Failed = job.Failed || job.State == fsmpb.MessageState_DEAD
	p := fakePage(func(*fsmpb.Query) (*fsmpb.QueryResult, error) {
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Peek{Peek: &fsmpb.PeekResult{Messages: []*fsmpb.PeekedMessage{job}}}}, nil
	})
	p.Now, p.Query = time.UnixMilli(100).UTC(), url.Values{"name": {"q"}, "id": {"2f"}}
	p.User = &fsmpb.Caller{Id: 1, Name: "ada", Can: []*fsmpb.Right{{Verb: can, Pattern: "q"}}}
	p.Queues = []*queue{{page: p, QueueInfo: &fsmpb.QueueInfo{Name: "q", Settings: &fsmpb.QueueSettings{MaxAttempts: 5}}}}
	return p
}

// renderJob returns the HTML of a job's page, and its text.
func renderJob(t *testing.T, job *fsmpb.PeekedMessage, can fsmpb.Verb) (html, text string) {
	t.Helper()
	p := pageOfJob(job, can)
	var out bytes.Buffer
	var err error
	if p.Data, err = journey(p); err == nil {
		p.Stale = false // or all buttons are disabled
		err = templates().ExecuteTemplate(&out, "journey.html", p)
	}
	if err != nil {
		t.Fatal(err)
	}
	return out.String(), strings.Join(strings.Fields(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(out.String(), " ")), " ")
}

func TestEntriesStandBetweenAttempts(t *testing.T) {
	const done, leased, ready = fsmpb.MessageState_DONE, fsmpb.MessageState_LEASED, fsmpb.MessageState_READY
	for want, job := range map[string]*fsmpb.PeekedMessage{
		"Sent ready, Attempt leased, Step leased, Failed delayed, ready, Attempt leased, Step leased, Done done": {
			State: done, SinceMs: 60, ReceivedMs: 50, Attempts: 1, Failures: failures("-a"), Steps: []*fsmpb.Step{{AtMs: 10}, {AtMs: 60}},
		},
		"Sent ready, Step leased, delayed, Stopped at ready, Attempt leased": {
			State: leased, SinceMs: 50, Attempts: 1, Steps: []*fsmpb.Step{{AtMs: 5}, {Kind: fsmpb.StepKind_STOP, Ends: kindSleep, AtMs: 40}},
		},
		"Sent ready, Step leased, delayed, Signal ready, Attempt leased, Signal leased": {
			State: leased, SinceMs: 50, Attempts: 1, Steps: []*fsmpb.Step{{AtMs: 5}, {Kind: kindSignal, AtMs: 50}, {Kind: kindSignal, AtMs: 55}},
		},
		"Sent ready, Signal ready": {State: ready, SinceMs: 1, Steps: []*fsmpb.Step{{Kind: kindSignal, AtMs: 7}}},
		"Sent ready, delayed, Signal delayed, Waited ready, Waits delayed": {
			State: stateDelayed, SinceMs: 40, Waiting: &fsmpb.Waiting{Kind: kindSignal},
			Steps: []*fsmpb.Step{{Kind: kindSignal, AtMs: 7}, {Kind: kindSleep, BeganMs: 5, AtMs: 30}},
		},
		"Sent ready, Call delayed, Waits delayed": {
			State: stateDelayed, SinceMs: 5, Waiting: &fsmpb.Waiting{Kind: kindCall},
			Steps: []*fsmpb.Step{{Kind: kindCall, AtMs: 5, Children: []uint64{1, 2}}, {Kind: kindChild, AtMs: 9, Child: 2}},
		},
		"Sent ready, Call delayed, ready, Ready ready": {
			State: ready, SinceMs: 9, Steps: []*fsmpb.Step{{Kind: kindCall, AtMs: 5, Children: []uint64{2}}, {Kind: kindChild, AtMs: 9, Child: 2}},
		},
		"Sent ready, delayed, Timed out ready, Attempt leased, Died dead, Retried ready, Ready ready": {
			State: ready, SinceMs: 30, Failures: failures("a"), Steps: []*fsmpb.Step{{Kind: kindTimeout, BeganMs: 2, AtMs: 10, VoidMs: 30}},
		},
		"Sent ready, delayed, Timed out ready, Attempt leased, Died dead, Retried ready, Attempt leased, Done done": {
			State: done, SinceMs: 60, ReceivedMs: 50, Attempts: 1, Failures: failures("a"),
			Steps: []*fsmpb.Step{{Kind: kindTimeout, BeganMs: 2, AtMs: 10, VoidMs: 30}},
		},
	} {
		data, err := journey(pageOfJob(job, fsmpb.Verb_MANAGE))
		if err != nil {
			t.Fatal(err)
		}
		var steps []string
		for _, s := range data.(map[string]any)["Steps"].([]step) {
			steps = append(steps, strings.TrimSpace(s.Title+" "+s.state))
		}
		if got := strings.Join(steps, ", "); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestThePageOfARun(t *testing.T) {
	call := []*fsmpb.Step{
		{Name: "charge", AtMs: 2, Value: `"<img src=x>"`, By: "w1"},
		{Kind: kindCall, Name: "labels", AtMs: 3, Queue: "print", Children: []uint64{0x30, 0x31}, VoidMs: 6},
		{Kind: kindChild, Child: 0x30, AtMs: 4, Value: "7"},
		{Kind: kindChild, Child: 0x31, AtMs: 5, Error: "dead: no paper", VoidMs: 6},
		{Kind: kindCall, Name: "labels", AtMs: 7, Queue: "print", Children: []uint64{0x30, 0x32}},
	}
	waits := func(kind fsmpb.StepKind, untilMs int64) *fsmpb.PeekedMessage {
		return &fsmpb.PeekedMessage{State: stateDelayed, SinceMs: 20, UntilMs: untilMs, Failures: failures("a_failure"), Waiting: &fsmpb.Waiting{Kind: kind, Name: "approval"}}
	}
	for _, c := range []struct {
		job        *fsmpb.PeekedMessage
		can        fsmpb.Verb
		has, lacks string // texts or HTML, with bars between them
	}{
		{waits(kindSignal, 3_600_000), fsmpb.Verb_MANAGE,
			"Waits for approval until 01:00:00 UTC. Message|Send signal Time out now Stop Cancel|q=waits-for%3Aapproval", "Retry|Restarted|disabled"},
		{waits(kindSignal, 0), fsmpb.Verb_SEND, `Waits for approval. Message|queue=q&amp;since=20" >`, "until"},
		{waits(kindSleep, 9_000), fsmpb.Verb_MANAGE, "Continue now", "Time out now"},
		{&fsmpb.PeekedMessage{State: stateDelayed, SinceMs: 7, Steps: call, Waiting: &fsmpb.Waiting{Kind: kindCall, Children: 2, Open: 1}}, fsmpb.Verb_MANAGE,
			"Waits for 1 of 2 children.|Step charge by w1 &#34;&lt;img src=x&gt;&#34;|in print Void 1 done and 1 failed 31 dead: no paper Void failed|" +
				"Retried to repeat labels|1 done and 1 open 30 7 done 00:00:00 UTC 32 open|id=32&amp;name=print", " now|<img|Values are hidden"},
		{&fsmpb.PeekedMessage{State: fsmpb.MessageState_DONE, SinceMs: 9, Attempts: 1, Steps: []*fsmpb.Step{{AtMs: 2, Value: strings.Repeat("x", 3000)}}},
			fsmpb.Verb_MANAGE, "Done after 1 step.|3,000 bytes|/console/body?entry=0&amp;id=2f", "Send signal|Cancel|" + strings.Repeat("x", maxEntryBytes+1)},
		{&fsmpb.PeekedMessage{SinceMs: 1, Steps: []*fsmpb.Step{{AtMs: 2}}, Message: &fsmpb.Message{SentMs: 1, Sender: 9}}, fsmpb.Verb_SEND,
			"Values are hidden. This needs the right &#34;receive q&#34;", `value="signal`},
		{&fsmpb.PeekedMessage{State: fsmpb.MessageState_DEAD, SinceMs: 11, Attempts: 1, Failures: failures("a"),
			Message: &fsmpb.Message{SentMs: 1, Parent: &fsmpb.Parent{Queue: "orders", Number: 0x1a}}}, fsmpb.Verb_MANAGE,
			"child of job 1a in orders. While that job exists|id=1a&amp;name=orders|the worker gave up|Delete 1 message", "Send signal"},
	} {
		html, text := renderJob(t, c.job, c.can)
		for part := range strings.SplitSeq(c.has, "|") {
			if !strings.Contains(text+html, part) {
				t.Errorf("%q is missing in %s", part, text)
			}
		}
		for part := range strings.SplitSeq(c.lacks, "|") {
			if strings.Contains(text+html, part) {
				t.Errorf("%.40q is in %s", part, text)
			}
		}
	}
}

func TestButtonsOfAWaitingJob(t *testing.T) {
	for form, want := range map[string]string{
		"do=signal": "Action:SignalMessage MessageId:2f Name:approval Value:]",
		"do=signal&awaited=&name=+a+&value=+true+": "Name:a Value:true] [signal q 2f a true]",
		"do=signal&value=yes,+%22a":                `Value:"yes, \"a"]`,
		"do=signal&value={by:+ada}":                "not valid JSON",
		"do=signal&id=2f:v1":                       "IfVersion:v1",
		"do=signal&awaited=&name=":                 "Enter the name",
		"do=end-wait&since=20":                     "map[Action:ReturnMessage MessageId:2f]",
		"do=end-wait&since=19":                     "Now it waits for approval",
		"do=cancel-job":                            "map[Action:DeleteMessage MessageId:2f]",
		"do=cancel-job&id=not+a+message+ID":        "has finished or left the queue",
	} {
		in, _ := url.ParseQuery(form + "&queue=q&id=2f")
		job := &fsmpb.PeekedMessage{State: stateDelayed, SinceMs: 20, Waiting: &fsmpb.Waiting{Kind: kindSignal, Name: "approval"}}
		a := &action{page: pageOfJob(job, fsmpb.Verb_MANAGE), Kind: in.Get("do"), in: in}
		err := actionKinds[in.Get("do")].describe(a)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(a.calls[0].body, a.calls[0].command)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s gives %s, want %s", form, got, want)
		}
	}
}

func TestFilterForWaitingJobs(t *testing.T) {
	f, err := filterOf([]string{"waits-for:approval"}, time.Time{})
	if err != nil || f.query.WaitName != "approval" || fmt.Sprint(f.json, f.flags) != "map[State:any WaitName:approval] [--waits-for approval --state any]" {
		t.Fatalf("got %+v, %v", f, err)
	}
}
