package cronzone

import (
	"strings"
	"testing"
)

func TestOnlyAnotherZoneContradictsUTC(t *testing.T) {
	for _, expression := range []string{
		"CRON_TZ=Asia/Tokyo 0 9 * * *", "tz=Asia/Tokyo @daily", "0 9 * * mon Asia/Tokyo", "@daily Asia/Tokyo", "cron(0 0 9 * * ? Asia/Tokyo)",
	} {
		if got := Conflict(expression, "utc"); !strings.Contains(got, "zone Asia/Tokyo,") || Conflict(expression, "") != "" {
			t.Errorf("%q gives %q", expression, got)
		}
	}
	for _, expression := range []string{"0 9 * jan mon", "0 0 9 * * Monday", "0 0 9 ? * MON-FRI", "@daily", "TZ=Etc/UTC 0 9 * * *", "0 9 * * * UTC"} {
		if got := Conflict(expression, "UTC"); got != "" {
			t.Errorf("%q gives %q", expression, got)
		}
	}
}
