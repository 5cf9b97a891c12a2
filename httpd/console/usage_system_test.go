//go:build system

package console

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
)

func TestSystemUsage(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	b.queue("ads.clicks", 0)
	b.queue("billing.invoices", 3)
	for prefix, update := range map[string]admin.QuotaUpdate{
		"ads.": {MaxBytes: new(int64(1 << 20))}, "billing.": {MaxObjects: new(int64(50))}, "search.": {Full: new(true)},
	} {
		_, err := admin.New(b.api).SetQuota(b.Context(), prefix, update)
		b.must(err)
	}
	key, err := admin.New(b.api).CreateAPIKey(b.Context(), "ads-tracker", []string{"send ads.*"}, 1)
	b.must(err)
	tracker, err := b.cluster.NewClient(client.Config{URLs: []string{b.cluster.Nodes[2].URL()}, APIKey: key.Key})
	b.must(err)
	b.logIn("admin")
	b.subscribe(0, "billing.invoices", "billing-1/17", 1)
	b.open("/workers")
	b.sees("billing-1/17", "as admin")
	b.open("/queue/workers?name=billing.invoices")
	b.sees("billing-1/17", "as admin")
	_, err = tracker.Send(b.Context(), "ads.clicks", client.Message{Body: strings.Repeat("x", 900<<10)})
	b.must(err)
	b.press("g", "u")
	b.sees("The queues hold 900 KiB.", "Open polls ads-tracker", "Marked full", "Near its limit", "900 KiB of 1.0 MiB", "1 of 50")
	b.examine(b.axe(), "/usage")

	b.must(admin.New(b.api).Register(b.Context(), "ada", password, "manage billing.*"))
	ada := b.plainClient("ada")
	_, page := b.request(ada, Path+"/usage", "")
	for text, isShown := range map[string]bool{
		"Your queues hold": true, "queue-billing.invoices": true, "quota-billing.": true, ">ada</bdi>": true,
		"ads.": false, "search.": false, "ads-tracker": false,
	} {
		b.check(strings.Contains(page, text) == isShown, text)
	}
	for _, path := range []string{"/workers", "/queue/workers?name=billing.invoices"} {
		_, page = b.request(ada, Path+path, "")
		b.check(strings.Contains(page, "billing-1/17") && !strings.Contains(page, ">admin</bdi>"), page)
	}
}
