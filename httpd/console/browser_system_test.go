//go:build system

package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	axePackage = "axe-core@4.14.2"
	patience   = 30 * time.Second
	password   = nodes.AdminPassword // of all users
)

// browser is a tab of Chromium with a cluster of three processes.
type browser struct {
	testing.TB
	tab     context.Context
	cluster *nodes.Cluster
	api     *client.Client
	address string
}

func (b *browser) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func startCluster(t testing.TB) *browser {
	b, dir := &browser{TB: t}, t.TempDir()
	binary := filepath.Join(dir, "fastqueue")
	b.must(nodes.Build(t.Context(), binary))
	b.openCluster(binary, dir)
	return b
}

// openCluster starts three nodes with additional environment variables.
func (b *browser) openCluster(binary, dir string, env ...string) {
	var err error
	b.cluster, err = nodes.New(binary, dir, 3)
	b.must(err)
	for _, n := range b.cluster.Nodes {
		n.Env = append(n.Env, env...)
	}
	b.Cleanup(func() { b.must(b.cluster.Close()) })
	b.must(b.cluster.Open(b.Context()))
	b.api, err = b.cluster.NewClient(client.Config{URLs: b.cluster.URLs(0), Username: "admin", Password: password, RetryTimeout: patience})
	b.must(err)
	b.address = b.cluster.Nodes[1].URL()
}

func startBrowser(t *testing.T) *browser {
	b := startCluster(t)
	b.openTab()
	return b
}

func (b *browser) openTab() {
	process, kill := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.WSURLReadTimeout(4*patience), chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-gpu", true))...)
	b.Cleanup(kill)
	tab, closeTab := chromedp.NewContext(process)
	b.Cleanup(closeTab)
	b.tab = tab
	b.do(chromedp.EmulateViewport(1440, 900))
}

func (b *browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.Helper()
	b.must(chromedp.Do(b.tab, steps...))
}

func (b *browser) try(script string) (string, error) {
	return chromedp.Run(b.tab, chromedp.Evaluate[string]("(async () => String(await ("+script+")))()", chromedp.EvalAwaitPromise))
}

// eval returns the result of a JavaScript expression as text.
func (b *browser) eval(script string) string {
	b.Helper()
	result, err := b.try(script)
	b.must(err)
	return result
}

// until waits for the requests of the user to end and for a JavaScript expression to be true.
func (b *browser) until(format string, args ...any) {
	b.Helper()
	condition := fmt.Sprintf(format, args...)
	if err := nodes.Until(b.Context(), patience, condition, func() error {
		if result, err := b.try("document.readyState == 'complete' && !busy && Boolean(" + condition + ")"); result != "true" {
			return errors.Join(errors.New("not yet"), err)
		}
		return nil
	}); err != nil {
		b.Fatalf("%v\n%s", err, b.eval("location.href + document.body.innerText.replace(/\\s+/g, ' ')"))
	}
}

func (b *browser) open(path string) {
	b.Helper()
	b.do(chromedp.Navigate(b.address + Path + path))
}

func (b *browser) sees(texts ...string) {
	b.Helper()
	for _, text := range texts {
		b.until(`document.body.innerText.replace(/\s+/g, ' ').includes(%q)`, text)
	}
}

// click presses the controls whose names begin with these texts. Each must be enabled, and nothing may cover it.
func (b *browser) click(names ...string) {
	b.Helper()
	for _, name := range names {
		b.until(`$$('a, button, summary, label, input', $('dialog[open]') ?? document).some(e => {
			if (e.disabled || !e.checkVisibility() || !(e.ariaLabel ?? e.innerText).replace(/\s+/g, ' ').trim().startsWith(%q)) return false
			e.scrollIntoView({block: 'center'})
			const box = e.getBoundingClientRect()
			return e.contains(document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2)) && !(e.focus(), e.click())
		})`, name)
	}
}

// fill replaces the texts of fields. Names and values alternate.
func (b *browser) fill(pairs ...string) {
	b.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		b.until(`(e => e && !(e.focus(), e.select()))($('[name=%s]:not([type=hidden])', $('dialog[open]') ?? document))`, pair[0])
		_, err := chromedp.Call(b.tab, input.InsertText, input.InsertTextParams{Text: pair[1]})
		b.must(err)
	}
}

func (b *browser) press(keys ...string) {
	b.Helper()
	for _, key := range keys {
		b.until("true")
		b.do(chromedp.KeyEvent(key))
	}
}

func (b *browser) filter(condition string) {
	b.Helper()
	b.fill("q", condition)
	b.press("\r")
}

func (b *browser) logIn(user string) {
	b.Helper()
	b.open("/login")
	b.fill("username", user, "password", password)
	b.press("\r")
	b.sees("Log out")
}

// axe installs the accessibility checker and returns its source.
func (b *browser) axe() string {
	dir := b.TempDir()
	if out, err := exec.Command("npm", "install", "--prefix", dir, "--no-audit", "--no-fund", "--prefer-offline", axePackage).CombinedOutput(); err != nil {
		b.Fatalf("install %s: %v: %s", axePackage, err, out)
	}
	source, err := os.ReadFile(filepath.Join(dir, "node_modules/axe-core/axe.min.js"))
	b.must(err)
	return string(source)
}

// queue creates a queue in which a message dies at its first failure, and sends n messages.
func (b *browser) queue(name string, n int) {
	b.Helper()
	_, err := b.api.CreateQueue(b.Context(), name, client.QueueSettings{MaxAttempts: 1, VisibilityTimeout: 3_600})
	b.must(err)
	b.send(name, n, client.Message{Body: `{"order":12345678901234567890}`, Group: "lumen-lamps"})
}

func (b *browser) send(queue string, n int, m client.Message) {
	b.Helper()
	if n > 0 {
		_, err := b.api.SendBatch(b.Context(), queue, slices.Repeat([]client.Message{m}, n))
		b.must(err)
	}
}

func (b *browser) lease(queue string, n int, worker string) []client.Delivery {
	b.Helper()
	received, err := b.api.Receive(b.Context(), queue, client.ReceiveOptions{Max: n, Worker: worker})
	b.must(err)
	return received
}

// kill lets n messages die and returns the ID of the last one.
func (b *browser) kill(queue string, n int, reason string) (id string) {
	b.Helper()
	for _, d := range b.lease(queue, n, "worker-1") {
		_, err := b.api.Return(b.Context(), queue, client.ByReceipt(d.ReceiptHandle), client.ReturnOptions{Error: reason})
		b.must(err)
		id = d.MessageID
	}
	return id
}

func (b *browser) details(queue string) client.QueueDetails {
	b.Helper()
	q, err := b.api.Queue(b.Context(), queue)
	b.must(err)
	return q
}

// has waits until the API reports these numbers of messages.
func (b *browser) has(queue string, ready, dead int64) {
	b.Helper()
	b.must(nodes.Until(b.Context(), patience, queue, func() error {
		if q := b.details(queue); q.Ready != ready || q.Dead != dead {
			return fmt.Errorf("%d ready and %d dead, want %d and %d", q.Ready, q.Dead, ready, dead)
		}
		return nil
	}))
}

func (b *browser) check(ok bool, got any) {
	b.Helper()
	if !ok {
		b.Fatalf("unexpected: %+v", got)
	}
}

// plainClient logs in without a browser.
func (b *browser) plainClient(user string) *http.Client {
	jar, err := cookiejar.New(nil)
	b.must(err)
	c := &http.Client{Jar: jar}
	response, page := b.request(c, "/console/login", url.Values{"username": {user}, "password": {password}}.Encode())
	b.check(response.StatusCode == http.StatusOK && response.Request.URL.Path != "/console/login", page)
	return c
}

// request gets a page, or posts a form if there is one. Names and values of headers alternate.
func (b *browser) request(c *http.Client, path, form string, headers ...string) (*http.Response, string) {
	b.Helper()
	r, err := http.NewRequest(http.MethodGet, b.address+path, strings.NewReader(form))
	b.must(err)
	if form != "" {
		r.Method = http.MethodPost
	}
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	response, err := c.Do(r)
	b.must(err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	b.must(err)
	return response, string(body)
}

// BenchmarkPages measures a live update of a page, for queues with one message each.
func BenchmarkPages(t *testing.B) {
	b := startCluster(t)
	c, queues := b.plainClient("admin"), 0
	cpuSeconds := func() (seconds float64) {
		_, metrics := b.request(c, "/metrics", "")
		_, value, _ := strings.Cut(metrics, "\nprocess_cpu_seconds_total ")
		_, err := fmt.Sscan(value, &seconds)
		b.must(err)
		return seconds
	}
	for _, page := range []struct {
		path   string
		queues int
	}{{Path, 20}, {Path + "/queues", 1_000}} {
		for ; queues < page.queues; queues++ {
			b.queue(fmt.Sprint("queue-", queues), 1)
		}
		t.Run(fmt.Sprint("queues=", queues), func(t *testing.B) {
			before := cpuSeconds()
			for t.Loop() {
				b.request(c, page.path, "", "Live-Update", "1")
			}
			t.ReportMetric(1000*(cpuSeconds()-before)/float64(t.N), "node-cpu-ms/op")
		})
	}
}
