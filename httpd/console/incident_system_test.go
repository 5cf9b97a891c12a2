//go:build system

package console

import (
	"context"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/clock"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const hostileRelease = "<img src=x>v2"

// incident is a browser with a cluster whose clocks the test can move forward.
type incident struct {
	*browser
	clockFile string
	skipped   time.Duration
}

func startIncident(t *testing.T) *incident {
	dir := t.TempDir()
	b := &incident{browser: &browser{TB: t}, clockFile: filepath.Join(dir, "clock")}
	binary := filepath.Join(dir, "fastqueue")
	b.must(nodes.Build(t.Context(), binary, "-tags", "faultclock"))
	b.openCluster(binary, dir, clock.Variable+"="+b.clockFile)
	key, err := admin.New(b.api).CreateAPIKey(t.Context(), "test", []string{"manage *"}, 0) // tokens expire when time is skipped
	b.must(err)
	b.api, err = b.cluster.NewClient(client.Config{URLs: b.cluster.URLs(0), APIKey: key.Key, RetryTimeout: patience})
	b.must(err)
	b.openTab()
	b.logIn("admin")
	return b
}

// skip moves the clocks forward, and waits until the cluster has that time.
func (b *incident) skip(d time.Duration) {
	b.skipped += d
	b.must(clock.Write(b.clockFile, clock.Setting{Offset: b.skipped, Speed: 1}))
	wanted := time.Now().Add(b.skipped - time.Second)
	b.must(nodes.Until(b.Context(), patience, "the clock", func() error {
		_, err := b.api.CreateQueue(b.Context(), "clock", client.QueueSettings{})
		b.must(err)
		now := b.details("clock").Created
		b.must(b.api.DeleteQueue(b.Context(), "clock"))
		if now.Before(wanted) {
			return fmt.Errorf("it is %s", now)
		}
		return nil
	}))
}

func (b *incident) retryingQueue(name string, n int) {
	_, err := b.api.CreateQueue(b.Context(), name, client.QueueSettings{MaxAttempts: 20, VisibilityTimeout: 3_600})
	b.must(err)
	b.send(name, n, client.Message{Body: "a job of " + name})
}

func (b *incident) fail(queue string, jobs []client.Delivery, delay time.Duration) {
	for _, d := range jobs {
		_, err := b.api.Return(b.Context(), queue, client.ByReceipt(d.ReceiptHandle), client.ReturnOptions{Error: "KeyError: postcode", Delay: &delay})
		b.must(err)
	}
}

func (b *incident) finish(queue string, jobs []client.Delivery) {
	for _, d := range jobs {
		b.must(b.api.Delete(b.Context(), queue, d.ReceiptHandle))
	}
}

// fitsAPhone checks the current page at 360 pixels, where it must show the texts and need no scrolling to the side.
func (b *incident) fitsAPhone(texts ...string) {
	b.Helper()
	b.do(chromedp.EmulateViewport(360, 800))
	b.sees(texts...)
	b.until("[root, ...$$('.scroll')].every(e => e.scrollWidth <= e.clientWidth)")
	b.do(chromedp.EmulateViewport(1440, 900))
}

// TestSystemIncidents stages several incidents in one cluster. The cause of each is at most two clicks from the overview.
func TestSystemIncidents(t *testing.T) {
	b := startIncident(t)
	b.retryingQueue("reports", 2)
	b.retryingQueue("invoices", 5)
	b.retryingQueue("videos", 1)
	b.retryingQueue("mails", 1)
	b.finish("invoices", b.lease("invoices", 1, "shop/1@v1"))
	slow, long := b.lease("reports", 2, "shop/1@v1"), b.lease("videos", 1, "shop/1@v1")
	b.fail("mails", b.lease("mails", 1, "shop/1@v1"), time.Hour)
	b.skip(3 * time.Minute)
	b.finish("reports", slow)
	b.fail("invoices", b.lease("invoices", 4, "shop/2@"+hostileRelease), 0)
	b.fail("invoices", b.lease("invoices", 4, "shop/2@"+hostileRelease), 8*time.Hour)
	b.retryingQueue("thumbnails", 10)
	b.lease("thumbnails", 10, "media/7@v1")
	b.retryingQueue("previews", 3)
	b.skip(8 * time.Minute)
	b.must(b.api.ReportProgress(b.Context(), "videos", long[0].ReceiptHandle, time.Hour, "80 %"))
	b.skip(3 * time.Minute)

	for _, step := range []struct {
		name string
		walk func(*incident)
	}{
		{"hung jobs", hungJobs}, {"progress and a single retry are no trouble", noTrouble}, {"jobs that always fail", failingJobs},
		{"which type is slow", slowestQueue}, {"which deploy", newRelease}, {"the starved neighbour", starvedNeighbour},
		{"what happened before the restart", beforeTheRestart},
	} {
		t.Run(step.name, func(t *testing.T) {
			own, tab := *b, *b.browser
			own.browser, tab.TB = &tab, t
			own.open("")
			step.walk(&own)
		})
	}
}

func hungJobs(b *incident) {
	b.sees("thumbnails has 10 hung jobs", "The longest has been silent for")
	b.fitsAPhone("Show hung jobs")
	b.click("Hung")
	b.sees("state leased", "10 of 10")
	b.eval("$('.jobs tbody th a').click()")
	b.sees("Worker media/7 (release v1)")
}

func noTrouble(b *incident) {
	b.sees("3 queues need attention")
	b.until("['videos', 'mails'].every(name => !$('.flag', $('#queue-' + name)))")
}

func failingJobs(b *incident) {
	b.sees("invoices has failing jobs", "no job has succeeded for")
	b.click("Failing")
	b.sees("4 of 4", "KeyError")
}

func slowestQueue(b *incident) {
	b.click("All 6 queues", "Slowest")
	b.until("$('tbody tr').id == 'queue-reports' && $('tbody tr').innerText.includes('3 min')")
	b.fitsAPhone("Run time", "3 min")
	b.click("Most failures")
	b.until("$$('tbody tr').slice(0, 2).map(e => e.id + $('.attempts', e).innerText) == 'queue-invoices8,queue-mails1'")
	b.fitsAPhone("Failed")
}

func newRelease(b *incident) {
	b.sees("First job of a new release: " + hostileRelease + " at")
	b.eval("$('#queue-invoices .attempts a').click()")
	b.until("location.pathname.endsWith('/metrics') && $$('.plot').every(e => $$('.release', e).length == 2) && !$('main img')")
	b.fitsAPhone(hostileRelease + " at")
	b.open("/queue?name=invoices")
	b.open("/queue/message?name=invoices&id=" + b.eval("$('.jobs [name=id]').value.split(':')[0]"))
	b.sees("received by shop/2 (release " + hostileRelease + ")")
	b.must(b.cluster.LogIn(b.Context()))
	b.subscribe(0, "reports", "shop/3@"+hostileRelease, 4)
	for _, path := range []string{"/workers", "/queue/workers?name=reports"} {
		b.open(path)
		b.fitsAPhone("shop/3", "release "+hostileRelease)
	}
}

// hang starts a worker for two queues whose jobs never end, and waits until they have taken all its slots.
func (b *incident) hang(slots int, queue, other string) {
	var running atomic.Int32
	job := func(context.Context, client.Delivery) error {
		running.Add(1)
		<-b.Context().Done()
		return nil
	}
	ended := make(chan error)
	go func() {
		ended <- b.api.WorkQueues(b.Context(), client.WorkerOptions{Concurrency: slots},
			client.Handler{Queue: queue, Job: job}, client.Handler{Queue: other, Job: job})
	}()
	b.Cleanup(func() { b.must(<-ended) })
	b.must(nodes.Until(b.Context(), patience, "running jobs", func() error {
		if n := running.Load(); int(n) != slots {
			return fmt.Errorf("%d run", n)
		}
		return nil
	}))
}

func starvedNeighbour(b *incident) {
	b.retryingQueue("uploads", 10)
	b.retryingQueue("icons", 0)
	b.hang(10, "uploads", "icons")
	b.send("icons", 3, client.Message{Body: "starves"})
	b.sees("previews has no workers", "icons waits for busy workers", "Its workers are busy with uploads.")
	b.click("Workers busy")
	b.until("$('h1').innerText == 'uploads'")
	b.sees("10 of 10")
	b.open("/queue/workers?name=icons")
	b.sees("1 worker is connected. Its workers are busy with uploads.")
	b.until("!/No workers|0 of 10/.test(document.body.innerText)")
	b.fitsAPhone("none here")
}

func beforeTheRestart(b *incident) {
	b.skip(3 * time.Hour)
	for _, n := range b.cluster.Nodes {
		b.must(n.Terminate())
		_, err := n.Process().Wait(b.Context())
		b.must(err)
		b.must(n.Start())
		b.must(n.WaitReady(b.Context()))
	}
	for _, n := range b.cluster.Nodes {
		b.address = n.URL()
		b.open("")
		b.sees("invoices has failing jobs")
		b.until("$('#queue-invoices .attempts').innerText == '0'")
		b.click("6 h")
		b.until("$('#queue-invoices .attempts').innerText == '8'")
		b.eval("$('#queue-invoices .attempts a').click()")
		b.until("location.pathname.endsWith('/metrics') && $('.keys .dead b').dataset.values.split('|').reduce((sum, n) => sum + +n, 0) == 8")
		b.sees(hostileRelease + " at")
	}
}
