package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// The environment may have settings for other commands, so they are no errors for receive.
func TestSharedSettingsOfReceive(t *testing.T) {
	fixture.WithoutCredentials(t)
	t.Setenv("FASTQUEUE_CONCURRENCY", "4")
	t.Setenv("FASTQUEUE_OUTPUT", "json")
	t.Setenv("FASTQUEUE_URL", "http://10.0.0.1:9080")
	for _, line := range []string{"receive jobs", "receive jobs --exec true"} {
		if err := run(t.Context(), strings.Fields(line)); cli.ExitCode(err) != cli.ExitDenied { // it fails only because there is no login
			t.Errorf("%s: error %v with code %d, want %d", line, err, cli.ExitCode(err), cli.ExitDenied)
		}
	}
}

func TestErrorNamesTheLineThatIsNotText(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"Successful":[{"Id":"0","MessageId":"m1"}]}`)
	}))
	defer node.Close()
	fixture.WithoutCredentials(t)
	t.Setenv("FASTQUEUE_TOKEN", "t")
	err := run(t.Context(), []string{"send", "jobs", "--url", node.URL, "--lines", "--body-file", fixture.SecretFile(t, "lines", "good\nbad \xff\nnever")})
	if cli.ExitCode(err) != cli.ExitPartly || !strings.Contains(err.Error(), "line 2") || !strings.Contains(err.Error(), "save it as UTF-8") {
		t.Errorf("error %v with code %d; want %d and the line", err, cli.ExitCode(err), cli.ExitPartly)
	}
}

// pushOneJob is a node whose stream gives a job to each subscription, and confirms its delete.
func pushOneJob(w http.ResponseWriter, r *http.Request) {
	ws, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{"fastqueue.v1"}})
	if err != nil {
		return
	}
	defer ws.CloseNow()
	say := func(format string, values ...any) {
		_ = ws.Write(r.Context(), websocket.MessageText, fmt.Appendf(nil, format, values...)) // the next read fails, too
	}
	for say(`{"Time":1}`); ; {
		var frame struct{ Subscribe, DeleteMessage, Unsubscribe []struct{ Number int } }
		if wsjson.Read(r.Context(), ws, &frame) != nil {
			return
		}
		for _, o := range frame.Subscribe {
			say(`{"Time":1,"Subscription":%d,"Messages":[{"MessageId":"m1","Body":"b","Attributes":{}}]}`, o.Number)
		}
		for _, o := range append(frame.DeleteMessage, frame.Unsubscribe...) {
			say(`{"Time":1,"Results":[{"Number":%d}]}`, o.Number)
		}
	}
}

// TestJobsDoNotGetTheWorkersCredentials lets a job print its environment.
func TestJobsDoNotGetTheWorkersCredentials(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(pushOneJob))
	defer node.Close()
	fixture.WithoutCredentials(t)
	for _, name := range []string{"TOKEN", "API_KEY", "PASSWORD", "NEW_PASSWORD", "ADMIN_PASSWORD", "JOIN_TOKEN"} {
		t.Setenv(cli.VariablePrefix+name, "fqk_secret")
	}
	t.Setenv("FASTQUEUE_URL", node.URL)
	t.Setenv("FASTQUEUE_QUEUE", "of the worker")
	t.Setenv("COLOUR", "blue")
	printed := filepath.Join(t.TempDir(), "environment")
	if err := run(t.Context(), []string{"receive", "jobs", "--exec", "env > " + printed}); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(printed)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for line := range strings.Lines(string(b)) {
		if strings.HasPrefix(line, cli.VariablePrefix) || strings.HasPrefix(line, "COLOUR=") {
			got = append(got, strings.TrimSpace(line))
		}
	}
	slices.Sort(got)
	want := []string{"COLOUR=blue", "FASTQUEUE_LAST_ATTEMPT=", "FASTQUEUE_LAST_ERROR=",
		"FASTQUEUE_MESSAGE_ATTRIBUTES={}", "FASTQUEUE_MESSAGE_GROUP=", "FASTQUEUE_MESSAGE_ID=m1", "FASTQUEUE_MESSAGE_KEY=", "FASTQUEUE_MESSAGE_SET=",
		"FASTQUEUE_MESSAGE_TOPIC=", "FASTQUEUE_PLANNED=", "FASTQUEUE_PROGRESS_FD=3", "FASTQUEUE_QUEUE=jobs",
		"FASTQUEUE_RECEIVE_COUNT=0", "FASTQUEUE_SENT=-", "FASTQUEUE_URL=" + node.URL}
	if !slices.Equal(got, want) {
		t.Errorf("the job's environment has %q, want %q", got, want)
	}
}

// A repeated command sends the same keys.
func TestIdempotencyKeysOfRepeatedSends(t *testing.T) {
	var keys []string
	answer := `{"MessageId":"m","Successful":[{"Id":"0","MessageId":"m"}`
	for id := 1; id < client.MaxBatch; id++ {
		answer += fmt.Sprintf(`,{"Id":"%d","MessageId":"m"}`, id)
	}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		keys = append(keys, r.Header.Get("Idempotency-Key"))
		_, _ = io.WriteString(w, answer+"]}")
	}))
	defer node.Close()
	fixture.WithoutCredentials(t)
	t.Setenv("FASTQUEUE_TOKEN", "t")
	lines := fixture.SecretFile(t, "lines", "\n"+strings.Repeat("x\n", client.MaxBatch+1))
	for range 2 {
		for _, line := range []string{"send jobs body --idempotency-key k", "send jobs --lines --idempotency-key k --body-file " + lines, "send jobs body"} {
			if err := run(t.Context(), append(strings.Fields(line), "--url", node.URL)); err != nil {
				t.Errorf("%s: %v", line, err)
			}
		}
	}
	if len(keys) != 8 || keys[3] == keys[7] || keys[3] == "" {
		t.Fatalf("%q: want a random key for a send without one", keys)
	}
	if given := append(keys[:3:3], keys[4:7]...); strings.Join(given, " ") != "k k.2 k.1002 k k.2 k.1002" {
		t.Errorf("the keys were %q", given)
	}
}

// TestSlowLinesAreSentAtOnce writes each line after the response to the last one.
func TestSlowLinesAreSentAtOnce(t *testing.T) {
	in, lines := io.Pipe()
	next := make(chan string, 3)
	var sent []string
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		sent = append(sent, string(body))
		next <- "another line\n"
		_, _ = io.WriteString(w, `{"Successful":[{"Id":"0","MessageId":"m"}]}`)
	}))
	defer node.Close()
	fixture.WithoutCredentials(t)
	t.Setenv("FASTQUEUE_TOKEN", "t")
	next <- "first line\n"
	go func() {
		defer lines.Close()
		for range 3 {
			select {
			case line := <-next:
				_, _ = io.WriteString(lines, line) // the test fails if a line is missing
			case <-time.After(10 * time.Second):
				return
			}
		}
	}()
	c := newRootCommand()
	c.SetIn(in)
	c.SetOut(io.Discard)
	c.SetArgs([]string{"send", "jobs", "--lines", "--url", node.URL})
	if err := c.ExecuteContext(t.Context()); err != nil || len(sent) != 3 {
		t.Errorf("error %v, requests %q; want one for each line", err, sent)
	}
}

// TestWrongCommandLines needs no node, because the commands send no requests.
func TestWrongCommandLines(t *testing.T) {
	fixture.WithoutCredentials(t)
	t.Setenv("FASTQUEUE_TOKEN", "t")
	handle := strings.Repeat("h", jobid.ReceiptHandleBytes)
	tests := []struct {
		line string
		says string
	}{
		{"return jobs", "filter"},
		{"return jobs --max 5", "filter"},
		{"return jobs 2f --state dead", "--state"},
		{"return jobs --state dead --per-second -1", "--per-second"},
		{"return jobs --error=", "--error"},
		{"delete jobs --yes", "filter"},
		{"delete jobs 2f --error timeout", "--error"},
		{"delete jobs 2f 2g", `"2g" is not a message: use an ID from "fastqueue peek", such as 2f, or a receipt handle`},
		{"return jobs 2g", "which has 38 characters"},
		{"return jobs 2f --error timeout", "use the receipt handle"},
		{"return jobs --text \xff", "--text: the value is not UTF-8 text"},
		{"peek jobs --worker \xff", "--worker: the value is not UTF-8 text"},
		{"receive jobs --max 1001", "--max 1001"},
		{"receive jobs --max 1001 --exec true --follow", "--max 1001"},
		{"receive jobs --max 0", "--max 0"},
		{"receive jobs --wait 21", "at most 20s"},
		{"receive jobs --wait 1.5s", "whole seconds"},
		{"receive jobs --exec true --delete", "--delete"},
		{"receive jobs --exec true --visibility-timeout 1", "at least 2s"},
		{"receive jobs --exec true --concurrency 0", "--concurrency 0"},
		{"receive jobs -o xml", "table or json"},
		{"receive jobs --exec=", "--exec"},
		{"receive jobs --concurrency 2", "--concurrency"},
		{"receive jobs --exec true -o json", "--output"},
		{"receive jobs --max x", `--max "x": use a whole number`},
		{"receive jobs --max 99999999999999999999", "too large"},
		{"receive jobs --wait 1.5s", `--wait "1.5s": use whole seconds`},
		{"receive", "QUEUE is missing; usage: fastqueue receive QUEUE... [flags]; for example: fastqueue receive jobs --wait 20s --delete"},
		{"queue show jobs http://user:secret@host/", `"http://..." is one argument too many`},
		{"queue show jobs more", `"more" is one argument too many`},
		{"delete", "QUEUE is missing"},
		{"delete jobs", "no messages"},
		{"delete jobs --key=", "--key"},
		{"delete jobs 2f --key order-7", "--key has no effect with IDs"},
		{"delete jobs --key order-7 --state dead", "--state has no effect with"},
		{"return jobs --key order-7 --error broken", "only the worker"},
		{"return jobs " + handle + " --dead --delay 5s", "use one of them"},
		{"return jobs " + handle + " --delay soon", "such as 90, 1m30s"},
		{"return jobs " + handle + " --error \xff", "UTF-8"},
		{"return jobs " + handle + " --error " + strings.Repeat("e", 4097), "at most 4096 bytes"},
		{"queue update jobs --max-length 0", `--max-length "0": use 1 to 100000000`},
		{"queue create jobs --max-attempts many", "whole number"},
		{"queue create jobs --max-attempts 99999999999999999999", "use 0 to 1000"},
		{"queue create jobs --retention 30s", "use 1m to 3650d"},
		{"queue create jobs --delay 1h", "use 0s to 15m"},
		{"queue create jobs --max-message-bytes 2MiB", "use 1KiB to 1MiB"},
		{"queue create jobs --fifo=maybe", "true or false"},
		{"queue create jobs --tag payments", "NAME=VALUE"},
		{"queue update jobs --fifo", "unknown flag: --fifo"},
		{"send jobs a b", `"b" is one argument too many`},
		{"send jobs \xff", "base64"},
		{"send jobs body --attribute k=\xff", "base64"},
		{"auth rights ada look", "'look *' for all queues"},
		{"auth rights ada mange", `did you mean "manage"?`},
		{"auth who backup jobs", "write only backup"},
		{"auth who send a*b", "only be at the end"},
		{"auth create ada --can send", "'send jobs'"},
		{"auth api-key update 7", "nothing to change"},
		{"auth api-key delete shop", "api-key list"},
		{"join", "TARGET is missing"},
		{"send jobs body --body-file f", "both the argument and --body-file"},
		{"send jobs body --lines", "--lines"},
		{"send jobs --body-file /absent", "--body-file"},
		{"send jobs body --attribute =v", "NAME=VALUE"},
		{"send jobs body --idempotency-key \xe9", "--idempotency-key"},
		{"send jobs body --idempotency-key " + strings.Repeat("k", 129), "1 to 128"},
		{"send jobs --lines --idempotency-key " + strings.Repeat("k", 120), "1 to 114"},
		{"send jobs body -o xml", "table or json"},
		{"send jobs body --delay -5", "whole seconds"},
		{"send jobs body --priority 10", "use -9 to 9"},
		{"send jobs body --group=", "use 1 to 128 bytes of printable UTF-8"},
		{"send jobs body --key \x1b", "use 1 to 128 bytes of printable UTF-8"},
		{"send jobs --lines --key order-7", "--lines"},
		{"schedule create nightly --cron @daily --body x", "--queue is missing"},
		{"schedule create nightly --cron @daily --queue jobs", "give it with --body"},
		{"send jobs body --delay 4000d", "use at most 3650d"},
		{"schedule update nightly", "nothing to change"},
		{"schedule nightly", "not a command"},
		{"peek jobs 1 --state dead", "--state has no effect with IDs"},
		{"peek jobs --state visible", "ready, delayed, leased, dead, any, done, cancelled, expired or finished"},
		{"peek jobs --error=", "--error: the value is empty"},
		{"peek jobs --max 0", "--max 0"},
		{"peek jobs --min-attempts -1", "--min-attempts -1"},
		{"peek jobs --attribute kind", "NAME=VALUE"},
		{"peek jobs --sent-before lately", "an age such as 2h"},
		{"delete jobs --sent-after yesterday", "can include that day or not"},
		{"stop jobs --since-after Yesterday", "can include that day or not"},
		{"delete jobs --sent-before 30", "has no unit"},
		{"delete jobs --sent-before 18:00", "a time such as"},
		{"delete jobs --sent-before 2026-02-30", "no such day"},
		{"queue update jobs", "nothing to change"},
		{"queue list -o xml", "table or json"},
		{"auth api-key create k --expires-in-days 0", "--expires-in-days 0"},
		{"auth login", "the name of the user is missing"},
		{"auth login ada --username bob", "different users"},
	}
	for _, tc := range tests {
		err := run(t.Context(), strings.Fields(tc.line))
		if cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(err.Error(), tc.says) {
			t.Errorf("%s: error %v with code %d; want %d and %q", tc.line, err, cli.ExitCode(err), cli.ExitUsage, tc.says)
		}
	}
}
