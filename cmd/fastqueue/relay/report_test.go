package relay

import (
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestRelayThatHangsIsNotUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := New(Options{Log: hclog.NewNullLogger()})
		shows := func(when, want string) {
			t.Helper()
			page := httptest.NewRecorder()
			r.Metrics().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
			if !strings.Contains(page.Body.String(), "\nfastqueue_relay_database_up "+want) {
				t.Errorf("%s, database_up is not %s", when, want)
			}
		}
		shows("at the start", "0")
		r.report.working()
		time.Sleep(sendTimeout + transactionTimeout)
		shows("during a slow batch", "1")
		time.Sleep(stallTime)
		shows("during a hang", "0")
		r.report.working()
		shows("after the hang", "1")
	})
}
