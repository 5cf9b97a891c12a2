//go:build system

package site

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// helpers are available in each condition. The search is in a shadow root, so $$ looks there too.
const helpers = `
	const roots = [document, ...[...document.body.children].flatMap(e => e.shadowRoot ?? [])]
	const $$ = selector => roots.flatMap(root => [...root.querySelectorAll(selector)])
	const visible = selector => $$(selector).filter(e => e.checkVisibility())
`

type browser struct {
	*testing.T
	tab context.Context
}

// startBrowser opens a tab. The test fails if a script throws, or a page requests anything that
// is not below the URL root.
func startBrowser(t *testing.T, root string) browser {
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.WSURLReadTimeout(2*time.Minute),
		chromedp.Flag("disable-component-update", true),
		chromedp.Flag("disable-gpu", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND"))
	process, kill := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(kill)
	tab, closeTab := chromedp.NewContext(process)
	t.Cleanup(closeTab)

	var lock sync.Mutex
	var problems []string
	var sawIndex bool
	harness.Must(t, chromedp.Listen(tab, func(event any) {
		lock.Lock()
		defer lock.Unlock()
		switch event := event.(type) {
		case *network.EventRequestWillBeSent:
			url := event.Request.URL
			sawIndex = sawIndex || url == root+"search.js"
			if !strings.HasPrefix(url, root) && !strings.HasPrefix(url, "data:") {
				problems = append(problems, "a request for "+url)
			}
		case *runtime.EventExceptionThrown:
			problems = append(problems, "an exception: "+event.ExceptionDetails.Text)
		}
	}))
	t.Cleanup(func() {
		lock.Lock()
		defer lock.Unlock()
		if !sawIndex {
			t.Error("the browser did not report the request for the search index")
		}
		for _, problem := range problems {
			t.Error(problem)
		}
	})
	return browser{t, tab}
}

func (b browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.Helper()
	harness.Must(b, chromedp.Do(b.tab, steps...))
}

// until waits for the page to load, and for a JavaScript expression to be true.
func (b browser) until(format string, args ...any) {
	b.Helper()
	condition := fmt.Sprintf(format, args...)
	script := "{" + helpers + "document.readyState == 'complete' && Boolean(" + condition + ")}"
	harness.EventuallyWithin(b.T, time.Minute, condition, func() error {
		ok, err := chromedp.Run(b.tab, chromedp.Evaluate[bool](script))
		if err == nil && !ok {
			return errors.New("it is false")
		}
		return err
	})
}

// click presses the first visible element that matches the selector and contains the text.
func (b browser) click(selector, text string) {
	b.Helper()
	b.until(`visible(%q).some(e => e.innerText.includes(%q) && !e.click())`, selector, text)
}

// seesInAllTabs waits until the page has tabs, and all the open ones match a pattern.
func (b browser) seesInAllTabs(pattern string) {
	b.Helper()
	b.until(`(open => open.length && open.every(e => /%s/.test(e.innerText)))(visible('.tabbed-block'))`,
		pattern)
}

// TestSystemSiteInBrowser unpacks the archive of a release, and reads the site from its files.
func TestSystemSiteInBrowser(t *testing.T) {
	t.Parallel()
	dist := t.TempDir()
	site := dist + "/fastqueue-v" + client.Version + "-manual"
	for _, command := range []*exec.Cmd{
		exec.Command("../../scripts/release_site.sh", dist),
		exec.Command("tar", "-xzf", site+".tar.gz", "-C", dist),
	} {
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
	}
	contains(t, harness.ReadText(t, site+"/LICENSES.txt"), "Zensical", "iframe-worker", "Zeno Rocha", "Lucide",
		"tslib", "The full text of this NOTICE")

	contains(t, harness.ReadText(t, site+"/llms.txt"), "\n> FastQueue is a job queue",
		"\n## Reference\n", "](docs/python.md): ", "](docs/decisions/time.md): ")
	followMarkdownLinks(t, site+"/llms.txt", map[string]bool{})

	root := "file://" + site + "/"
	b := startBrowser(t, root)
	b.do(chromedp.EmulateViewport(1440, 900), chromedp.Navigate(root+"index.html"))
	b.until(`$$('article img').length && $$('img').every(e => e.naturalWidth)`)

	b.until(`$$('[role=combobox]').length`) // the index has loaded
	b.click(".md-search__button", "Search")
	b.until(`roots.some(root => root.activeElement?.role == 'combobox')`)
	b.do(chromedp.KeyEvent("debounce"))
	b.click(`[role=option][href*="unique-jobs.html"]`, "ebounce")
	b.until(`location.pathname.endsWith('/docs/unique-jobs.html')`)

	// The choice of a language applies to the whole page, and to the next one.
	const python, golang = `def |print\(`, `:= `
	b.seesInAllTabs(python)
	b.click(".tabbed-labels label", "Go")
	b.seesInAllTabs(golang)
	b.click(".md-nav--primary a", "Pub/sub with topics")
	b.until(`location.pathname.endsWith('/docs/topics.html') && $$('.tabbed-set').length > 1`)
	b.seesInAllTabs(golang)
	b.click(".tabbed-labels label", "Python")
	b.seesInAllTabs(python)

	b.do(chromedp.Navigate(root + "docs/index.html"))
	b.click("article a", "changelog")
	b.until(`$$('h1')[0].innerText.startsWith('Changelog')`)

	b.click(".md-tabs a", "Library APIs")
	b.until(`document.body.innerText.includes('func (c *Client) Send(')`)
	for page, text := range map[string]string{"Python/fastqueue.html": "keep_slot", "TypeScript/modules/index.html": "JobHandle",
		"Java/allclasses-index.html": "SendOptions", "Spring/allclasses-index.html": "FastQueueListener"} {
		contains(t, harness.ReadText(t, site+"/libraries/"+page), text)
		language, _, _ := strings.Cut(page, "/")
		contains(t, harness.ReadText(t, site+"/index.html"), "libraries/"+language+"/index.html")
	}
}
