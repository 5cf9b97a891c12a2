//go:build system

package producers

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

func repeatsEnd(s *scene) {
	if strings.HasPrefix(s.library.name, "go-") {
		s.Skip("TestRetriesOfASendEndAfter90Seconds in client checks this in virtual time")
	}
	advance := func(seconds int) {
		s.expect("advance", s.begin(call{Call: "advance", Queue: s.queue, Seconds: seconds}), success)
	}
	s.start(forever)
	advance(0)
	pending := s.heldSend("send", "MessageId")
	s.proxy.show(page(503, "", "<html>"))
	// The time passes in parts, because a later attempt must not restart the 90 seconds.
	for _, seconds := range []int{0, 45, 44} {
		advance(seconds)
		enough := s.proxy.shown.Load() + 3 // two attempts may have begun before the clock moved
		until(s.T, "more repeats", func() bool { return s.proxy.shown.Load() >= enough || len(pending) > 0 })
		if len(pending) > 0 {
			s.Fatalf("the repeats have ended before 90 s: %+v", <-pending)
		}
	}
	advance(2)
	s.expect("send after 91 s", pending, client.Unknown)
}

func repeatsAsSameCaller(s *scene) {
	s.start(forever)
	for i, kind := range sends {
		pending := s.heldSend(kind, "MessageId")
		s.useKey(s.newKey())
		s.proxy.show("")
		s.expect(kind+" whose key is replaced", pending, success)

		pending = s.heldSend(kind, "MessageId")
		must(s.T, admin.New(s.admin).DeleteAPIKey(s.Context(), s.key.ID))
		s.useKey(s.newKey())
		s.proxy.show("")
		s.expect(kind+" whose key is revoked", pending, client.Unknown)

		s.expect(kind+" with the new key", s.send(kind), success)
		s.hasMessages(1 + 3*(i+1))
	}
}

// The cluster stores no result for a rejected request, so an attempt that is still on its way can succeed.
func doubtOutlastsRejection(s *scene) {
	s.start(forever)
	_, err := s.admin.UpdateQueue(s.Context(), s.queue, client.QueueUpdate{MaxLength: new(int64(1))})
	must(s.T, err)
	for _, kind := range sends {
		s.expect(kind+" to a full queue", s.send(kind), client.NotApplied)
		pending := s.heldSend(kind, client.CodeQueueFull)
		s.proxy.show("")
		want := client.Unknown
		if kind == "send" && s.library.usesStream { // its session does store the error
			want = client.NotApplied
		}
		s.expect(kind+" after a lost response", pending, want)
	}
}

// The second signal is equal to the first, and must not count as its repeat.
func signalIsStoredOnce(s *scene) {
	s.start(forever)
	wait, finish := s.runningJob()
	signal := call{Call: "signal", Queue: s.queue, Name: wait.Name}
	loseResponse := func(meanwhile func()) chan result {
		s.proxy.hold("MessageId")
		pending := s.begin(signal)
		until(s.T, "the response to a signal", func() bool { return s.proxy.held.Load() > 0 })
		meanwhile()
		s.proxy.show("")
		return pending
	}
	s.expect("signal whose response is lost", loseResponse(func() {}), success)
	s.hasSignals(signal.Name, 1)
	s.expect("signal whose job ends before the repeat", loseResponse(finish), success)
	s.expect("signal for the finished job", s.begin(signal), client.NotApplied)
	s.hasSignals(signal.Name, 2)
}

func (s *scene) hasSignals(id string, want int) {
	s.Helper()
	job, err := s.admin.PeekOne(s.Context(), s.queue, client.ByID(id))
	must(s.T, err)
	isOther := func(e client.StepEntry) bool { return e.Kind != client.KindSignal || e.Name != "go" || e.Value != "1" }
	if len(job.Steps) != want || slices.ContainsFunc(job.Steps, isOther) {
		s.Fatalf("the job has the entries %+v, want %d signals", job.Steps, want)
	}
}

// pages returns responses of proxies, with the outcome of a request that gets them.
func (s *scene) pages() map[string]client.Outcome {
	config := fixture.RepositoryFile(s.T, "deploy/haproxy.cfg")
	noNode, err := strconv.Unquote(regexp.MustCompile(`http-error status 503 .* string (".*")`).FindStringSubmatch(config)[1])
	must(s.T, err)
	all := map[string]client.Outcome{}
	for _, p := range []string{
		page(302, "Location: /login\r\n", ""),
		page(400, "", "<html>"),
		page(401, "", `{"code": "unauthenticated", "message": "Log in.", "request_id": "1"}`),
		page(403, "", `{"code": "forbidden", "detail": "Ask the gateway."}`),
		page(404, "", "404 page not found"),
		page(429, "Retry-After: 600\r\n", ""),
		page(503, "", noNode),
	} {
		all[p] = client.NotApplied
	}
	for _, p := range []string{page(200, "", "<html>"), page(200, "", "{}"), page(521, "", ""), "HTTP/1.0 500 No\r\n\r\n<html>"} {
		all[p] = client.Unknown
	}
	return all
}

func wrongAddressFailsAtOnce(s *scene) {
	s.proxy.show(page(404, "", "<html>"))
	s.driver = startDriver(s.T, s.library, s.proxy.url, s.key.Key, forever)
	s.expect("send", s.send("send"), client.NotApplied)
	s.driver = startDriver(s.T, s.library, s.proxy.url+",http://"+s.proxy.node, s.key.Key, 0)
	s.expect("send with a second address", s.send("send"), success)
}

func pagesAreOutages(s *scene) {
	s.start(forever)
	for page := range s.pages() {
		s.proxy.show(page)
		pending := s.send("send")
		until(s.T, "a request", func() bool { return s.proxy.shown.Load() > 0 })
		s.proxy.show("")
		s.expect("send after "+strconv.Quote(page), pending, success)
	}
	s.hasMessages(1 + len(s.pages()))
	s.failsWith(page(413, "", "<html>"), client.NotApplied)
	s.failsWith(page(431, "", "<html>"), client.NotApplied)
	s.proxy.show("")
	s.start(0)
	for page, outcome := range s.pages() {
		s.failsWith(page, outcome)
	}
}

func (s *scene) failsWith(page string, want client.Outcome) {
	s.proxy.show(page)
	s.await("batch", s.send("batch")) // it can use a connection that has just been closed
	s.expect("batch with "+strconv.Quote(page), s.send("batch"), want)
}

func waitsOutlivePages(s *scene) {
	s.start(0)
	for page := range s.pages() {
		wait, finish := s.runningJob()
		before := s.proxy.looks.Load()
		pending := s.begin(wait)
		until(s.T, "the first response", func() bool { return s.proxy.looks.Load() > before })
		s.proxy.show(page)
		until(s.T, "a request", func() bool { return s.proxy.shown.Load() > 0 || len(pending) > 0 })
		s.proxy.show("")
		finish()
		s.expect("wait after "+strconv.Quote(page), pending, success)
	}
}

func sizeIsThatOfTheNode(s *scene) {
	s.start(forever)
	attributes := fields{"größe": "€", "b": "c"}
	body := strings.Repeat("ä\n\"", (1<<20-len("größe€bc"))/4)
	for _, kind := range sends {
		send := func(body string) chan result {
			return s.begin(call{Call: kind, Queue: s.queue, Messages: []fields{{"MessageBody": body, "MessageAttributes": attributes}}})
		}
		s.expect(kind+" of 1 MiB", send(body), success)
		s.expect(kind+" of one more byte", send(body+"x"), client.NotApplied)
	}
	s.hasMessages(3)
}

func connectionsAreBounded(s *scene) {
	const calls, limit = 200, 128 + 1 // with the stream
	s.start(forever)
	jobWait, finish := s.runningJob()
	setWait, end := s.openSet()
	var waits, batches []chan result
	for range calls {
		waits = append(waits, s.begin(jobWait), s.begin(setWait))
	}
	for range calls {
		batches = append(batches, s.send("batch"))
	}
	for _, pending := range batches {
		s.expect("batch during waits", pending, success)
	}
	lastWait, finishLast := s.runningJob()
	time.Sleep(3 * time.Second) // the short first looks are over, and each of the next ones lasts 20 s
	began, last := time.Now(), s.begin(lastWait)
	s.expect("send during waits", s.send("send"), success)
	finishLast()
	s.expect("one more wait", last, success)
	if took := time.Since(began); took > 15*time.Second {
		s.Errorf("other waits have held up a send and a wait for %s", took)
	}
	finish()
	end()
	for _, pending := range waits {
		s.expect("wait", pending, success)
	}
	s.hasMessages(calls + 2)
	if most := s.proxy.most.Load(); most > limit {
		s.Errorf("%d connections at the same time, want at most %d", most, limit)
	}
}

// With a retry timeout for each 64 calls, this line would need 160 s.
func lineFailsTogether(s *scene) {
	s.start(8 * time.Second)
	s.proxy.show(page(429, "Retry-After: 1\r\n", ""))
	began := time.Now()
	var line []chan result
	for range 20 * 64 {
		line = append(line, s.send("batch"))
	}
	for _, pending := range line {
		if s.await("batch", pending).Outcome == success {
			s.Fatal("a batch has succeeded without a node")
		}
	}
	if took := time.Since(began); took > patience {
		s.Errorf("the last call has failed after %s", took)
	}
	s.proxy.show("")
	s.expect("batch after the outage", s.send("batch"), success)
}
