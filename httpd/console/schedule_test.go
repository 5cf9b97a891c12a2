package console

import (
	"net/url"
	"testing"
	"time"
)

func TestSchedulePreviewReadsOtherSpellings(t *testing.T) {
	for expression, want := range map[string]string{"0 0 18 * * tuesday": "in 6 h", "CRON_TZ=asia/tokyo 0 */24 * * *": "in 3 h"} {
		now := time.Date(2030, 12, 24, 12, 0, 0, 0, time.UTC)
		a := &action{page: &page{Now: now}, in: url.Values{"cron": {expression}, "zone": {"utc"}}}
		a.askPlan()
		wantTexts(t, a.Text, "The next message goes out "+want)
	}
}
