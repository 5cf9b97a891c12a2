package worker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

const testWebhookSecret = "whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="

// testPoster returns a poster for an application, whose URL has secrets, and the lines that it prints.
func testPoster(t *testing.T, application http.HandlerFunc) (*poster, *[]string) {
	server := httptest.NewServer(application)
	t.Cleanup(server.Close)
	target, err := newWebTarget("http://ada:hush1@"+server.Listener.Addr().String()+"/hooks/hush-path?token=hush%2Fquery", 1)
	must(t, err)
	t.Setenv(cli.WebhookSecretVariable, testWebhookSecret)
	target.secrets, err = readWebhookSecrets("")
	must(t, err)
	var lines []string
	return &poster{target: target, log: func(line string) { lines = append(lines, line) }, isSharedStop: func() bool { return false },
		settings: func(context.Context) (client.QueueDetails, error) { return client.QueueDetails{}, nil }}, &lines
}

func TestPostSendsOnlyTheBody(t *testing.T) {
	requests := make(chan *http.Request, 2)
	const body = `{"chosen": "ë\r\n"}`
	p, _ := testPoster(t, func(_ http.ResponseWriter, r *http.Request) {
		if got, _ := io.ReadAll(r.Body); string(got) != body {
			t.Errorf("the body is %q", got)
		}
		requests <- r
	})
	for attempt := range 2 {
		must(t, p.run(t.Context(), &client.Delivery{MessageID: "7", Body: body, Attributes: map[string]client.Attribute{"chosen": client.StringAttribute("chosen")},
			SystemAttributes: map[string]string{"SentTimestamp": "1500", "ApproximateReceiveCount": fmt.Sprint(attempt + 1), "MessageGroupId": "chosen", "MessageDeduplicationId": "chosen"}}))
		r := <-requests
		if _, password, _ := r.BasicAuth(); r.Header.Get("webhook-id") != "msg_7_1500" || r.Header.Get("Content-Type") != "application/json" || password != "hush1" ||
			r.RequestURI != "/hooks/hush-path?token=hush%2Fquery" || strings.Contains(strings.ToLower(fmt.Sprint(r.Header)), "chosen") {
			t.Errorf("request to %s with %v", r.RequestURI, r.Header)
		}
	}
}

func TestPostErrorsSayWhyAndHaveNoSecrets(t *testing.T) {
	for want, application := range map[string]http.HandlerFunc{
		"HTTP 404: Cannot POST /hooks/***?*** *** ***": func(w http.ResponseWriter, r *http.Request) {
			_, password, _ := r.BasicAuth()
			http.Error(w, "Cannot POST "+r.RequestURI+"\n\x1b"+r.FormValue("token")+" "+password, http.StatusNotFound)
		},
		"HTTP 307: redirects are not followed": func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, r.RequestURI, http.StatusTemporaryRedirect)
		},
		"HTTP 500: ": func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			http.Error(w, "begun", http.StatusInternalServerError)
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		},
		"HTTP 101: ": func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				defer conn.Close()
				_, _ = io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
				_, _ = io.Copy(io.Discard, conn)
			}
		},
		"keeps its attempts: HTTP 503: Service Unavailable": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) },
		"keeps its attempts: no response":                   func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"cannot reach http://127.0.0.1:":                    nil,
	} {
		p, lines := testPoster(t, application)
		if application == nil {
			p.target.url.Scheme = "https" // the handshake fails
		}
		err := p.run(t.Context(), &client.Delivery{Body: "x"})
		if said := fmt.Sprint(err, *lines); err == nil || !strings.Contains(said, want) || strings.Contains(said, "hush") {
			t.Errorf("the worker says %q, want %q", said, want)
		}
	}
}

func TestWebhookSecretsAsPeopleSaveThem(t *testing.T) {
	const two = testWebhookSecret + "\n" + testWebhookSecret + "\n"
	path := filepath.Join(t.TempDir(), "secret")
	for content, want := range map[string]int{
		testWebhookSecret: 1, strings.TrimRight(testWebhookSecret[len("whsec_"):], "="): 1, two: 2, fixture.FromNotepad(two): 2, fixture.FromPowerShell(two): 2,
		"": 0, "whsec_hush": 0, "whsec_hush-is-not-in-base64-but-it-is-long-enough": 0, two + two: 0,
	} {
		must(t, os.WriteFile(path, []byte(content), 0o600))
		secrets, err := readWebhookSecrets(path)
		if len(secrets) != want || (err == nil) != (want > 0) || want > 0 && len(secrets[want-1]) != 32 || strings.Contains(fmt.Sprint(err), "hush") {
			t.Errorf("%q gives %x and the error %v", content, secrets, err)
		}
	}
}

func TestWebhookSecretInPlaceOfItsFileIsNotPrinted(t *testing.T) {
	if _, err := readWebhookSecrets(testWebhookSecret); err == nil || strings.Contains(err.Error(), testWebhookSecret) {
		t.Errorf("error %v", err)
	}
}

func TestRetryAfterHeader(t *testing.T) {
	now := time.Date(2030, 1, 1, 12, 0, 0, 5e8, time.UTC)
	date := func(d time.Duration) string { return now.Add(d).Format(http.TimeFormat) }
	for _, test := range []struct {
		retryAfter, date string
		want             time.Duration // -1: none
	}{
		{"90", "", 90 * time.Second}, {"0", "", 0}, {"99999999999999999999999", "", maxRetryAfter}, {"", "", -1}, {"-5", "", -1}, {"soon", "", -1},
		{date(time.Minute), "", time.Minute}, {date(-time.Hour), "", 0}, {date(-time.Hour), date(-2 * time.Hour), time.Hour},
	} {
		if got, ok := retryAfterHeader(http.Header{"Retry-After": {test.retryAfter}, "Date": {test.date}}, now); ok != (test.want >= 0) || ok && got != test.want {
			t.Errorf("%+v: got %s, %t", test, got, ok)
		}
	}
}

// simulateOutage runs jobs with one attempt each in virtual time, always the first one that is ready, and returns the dead ones.
func simulateOutage(t *testing.T, jobs int, isFIFO bool, accepts func(job int, at time.Duration) bool) (dead []int) {
	t.Helper()
	var o outage
	start := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	left, readyAt := make([]int, jobs), make([]time.Time, jobs)
	for i := range left {
		left[i] = i
	}
	for now := start; len(left) > 0; now = now.Add(250 * time.Millisecond) {
		if now.Sub(start) > 5*time.Hour {
			t.Fatalf("%d jobs are left", len(left))
		}
		if o.slots(now, 1) == 0 {
			continue
		}
		i := slices.IndexFunc(left, func(job int) bool { return isFIFO || !readyAt[job].After(now) })
		if i < 0 || readyAt[left[i]].After(now) {
			continue
		}
		job := left[i]
		if accepts(job, now.Sub(start)) {
			o.responded(fmt.Sprint(job), now, now, true)
		} else if v := o.rejected(fmt.Sprint(job), postFailure{status: http.StatusServiceUnavailable, began: now, ended: now}); v.counts || v.isAlone && isFIFO {
			dead = append(dead, job)
		} else {
			readyAt[job] = now.Add(v.delay)
			continue
		}
		left = slices.Delete(left, i, i+1)
	}
	slices.Sort(dead)
	return dead
}

func TestWhichRejectedJobsDie(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for name, test := range map[string]struct {
		isFIFO  bool
		accepts func(job int, at time.Duration) bool
		dead    []int
	}{
		"down for hours":       {false, func(_ int, at time.Duration) bool { return at < time.Minute || at > 3*time.Hour }, nil},
		"down again and again": {false, func(_ int, at time.Duration) bool { return at%time.Minute < 20*time.Second }, nil},
		"overloaded":           {false, func(int, time.Duration) bool { return random.IntN(3) > 0 }, nil},
		"five bad jobs first":  {false, func(job int, _ time.Duration) bool { return job >= 5 }, []int{0, 1, 2, 3, 4}},
		"FIFO, down":           {true, func(_ int, at time.Duration) bool { return at > 5*time.Minute }, nil},
		"FIFO, a bad job":      {true, func(job int, _ time.Duration) bool { return job != 3 }, []int{3}},
	} {
		t.Run(name, func(t *testing.T) {
			if dead := simulateOutage(t, 2000, test.isFIFO, test.accepts); !slices.Equal(dead, test.dead) {
				t.Errorf("the jobs %v are dead, want %v", dead, test.dead)
			}
		})
	}
}

func TestFewBadJobsDoNotHoldUpTheOthers(t *testing.T) {
	for bad, limit := range map[int]time.Duration{1: 2 * time.Second, 2: 10 * time.Second, 5: time.Minute} {
		simulateOutage(t, 2000, false, func(job int, at time.Duration) bool {
			if job == bad && at > limit {
				t.Errorf("behind %d bad jobs, the next one begins after %s", bad, at)
			}
			return job >= bad
		})
	}
}

func TestSecondSignalCancelsTheRequest(t *testing.T) {
	hurry := make(chan struct{})
	p, _ := testPoster(t, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		close(hurry)
		<-r.Context().Done()
	})
	p.hurry = hurry
	if err := p.run(t.Context(), &client.Delivery{Body: "x"}); !errors.Is(err, errHurried) {
		t.Errorf("error %v", err)
	}
}
