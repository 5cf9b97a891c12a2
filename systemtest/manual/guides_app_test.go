package manual

import (
	"regexp"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

var (
	// This matches work, work_async and WorkQueues, but not the type WorkOptions.
	workerStart = regexp.MustCompile(`(\w*)\.[wW]ork(?:_[a-z_]+|[A-NP-Z]\w*)?\b|\bWorker\(`)
	appVariable = regexp.MustCompile(`(\w+) :?= (?:new App|App|app\.New)\(`)
	// App has no temporary queues, but the Spring starter has.
	temporaryQueue = regexp.MustCompile(`delete_when_idle=|[dD]eleteWhenIdle:`)
)

// workerWithoutApp returns the first call that starts a worker without App or Spring, or "".
func workerWithoutApp(code string) string {
	isApp := map[string]bool{}
	for _, declaration := range appVariable.FindAllStringSubmatch(code, -1) {
		isApp[declaration[1]] = true
	}
	for _, call := range workerStart.FindAllStringSubmatch(code, -1) {
		if !isApp[call[1]] && !temporaryQueue.MatchString(code) {
			return call[0]
		}
	}
	return ""
}

// Readers copy the examples, and the client alone retries forever and keeps no results.
func TestGuidesStartWorkersWithApp(t *testing.T) {
	t.Parallel()
	for _, page := range featureGuides(t) {
		for _, b := range harness.BlocksOf(t, "docs/"+page) {
			if call := workerWithoutApp(b.Text); call != "" {
				t.Errorf("%s: use App or a Spring listener instead of %q in\n%s", page, call, b.Text)
			}
		}
	}
}

func TestWorkerWithoutAppIsFound(t *testing.T) {
	t.Parallel()
	for _, code := range []string{
		`Client().queue("mails").work(send)`,
		`Thread(target=mails.work).start()`,
		`app = App("shop"); mail.queue.work(send)`,
		`await new Worker().add(mails, send).run();`,
		`shop := app.New("shop"); c.Work(ctx, "mails", options, send)`,
		`c.WorkQueues(ctx, options, handlers...)`,
		`own.create(s -> s.deleteWhenIdle(minute)); own.work(send);`,
	} {
		if workerWithoutApp(code) == "" {
			t.Errorf("the check accepts %s", code)
		}
	}
}
