//go:build system

package console

import (
	"encoding/json/v2"
	"net/http"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
)

// output writes output for a job that the test has leased.
func (b *browser) output(queue string, d client.Delivery, offset int, text string) {
	b.Helper()
	body, err := json.Marshal(object{
		"Action": "ChangeMessageVisibility", "ReceiptHandle": d.ReceiptHandle, "VisibilityTimeout": 3_600, "Output": object{"Offset": offset, "Text": text},
	})
	b.must(err)
	got, response := b.request(http.DefaultClient, "/v1/queue/"+queue, string(body), "Authorization", "Bearer "+b.cluster.Token(), "Content-Type", "application/json")
	b.check(got.StatusCode/100 == 2, response)
}

func TestSystemOutputInTheConsole(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	b.logIn("admin")
	b.queue("builds", 1)
	job := b.lease("builds", 1, "builder-1")[0]
	page := "/queue/message?name=builds&id=" + job.MessageID
	b.open(page)
	b.sees("Leased for attempt 1")
	b.until("!$('#output')")

	const markup = "</span></pre><img src=x>\n"
	b.output("builds", job, 0, markup)
	b.sees("Output", "</span></pre><img src=x>")
	b.until("!$('#output img')")

	long := strings.Repeat("€ compiling\n", 10_000) + "linked\n"
	b.output("builds", job, len(markup)+7, long)
	b.sees("the newest 64 KiB", "linked")
	b.until("$('.output span').getBoundingClientRect().bottom < $('.output').getBoundingClientRect().bottom")
	b.until("$('.output').scrollHeight > 10 * $('.output').clientHeight")
	got := b.eval("(await fetch($('#output [data-file]').href)).text()")
	b.check(got == markup+"\n[7 bytes missing]\n"+long, got[:min(len(got), 100)])

	b.must(admin.New(b.api).Register(b.Context(), "producer", password, "send builds"))
	producer := b.plainClient("producer")
	for _, path := range []string{page, "/body?name=builds&part=output&id=" + job.MessageID} {
		response, text := b.request(producer, Path+path, "")
		b.check(response.StatusCode == http.StatusForbidden && !strings.Contains(text, "compiling"), response.Status)
	}
}
