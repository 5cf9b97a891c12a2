package httpd

import (
	"fmt"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api/schedule"
)

func scheduleInZone(name, expression, zone string) string {
	return fmt.Sprintf(`{"name":%q,"cron":%q,"time_zone":%q,"queue":"q","message":{"MessageBody":"x"}}`, name, expression, zone)
}

func TestScheduleStoresFiveFieldsAndAZone(t *testing.T) {
	a, _ := newPermissionAPI(t)
	a.must("POST", "/v1/schedules", scheduleInZone("s", "CRON_TZ=asia/tokyo 0 0 9 * * Monday", "UTC"))
	a.wantIn("GET", "/v1/schedules/s", "", 200, `"cron":"0 9 * * mon","time_zone":"Asia/Tokyo"`)
	a.wantIn("PATCH", "/v1/schedules/s", `{"cron":"0 */24 * * *"}`, 200, `"cron":"0 0 * * *","time_zone":"Asia/Tokyo"`)
	a.wantIn("PATCH", "/v1/schedules/s", `{"cron":"@daily Europe/Berlin"}`, 200, `"cron":"@daily","time_zone":"Europe/Berlin"`)
	a.wantIn("PATCH", "/v1/schedules/s", `{"cron":"@daily Cuba","time_zone":"Japan"}`, 400, "cron must not name the zone Cuba")
	a.wantIn("PATCH", "/v1/schedules/s", `{"time_zone":""}`, 400, "time_zone must")
	a.wantIn("PATCH", "/v1/schedules/s", `{"time_zone":"utc"}`, 200, `"cron":"@daily","time_zone":"UTC"`)
}

func TestOnlyAStoredScheduleHasAMisleadingZone(t *testing.T) {
	a, _ := newPermissionAPI(t)
	a.wantIn("POST", "/v1/schedules", scheduleInZone("s", "@daily", "EST"), 400, "America/New_York")
	a.wantIn("POST", "/v1/schedules", scheduleInZone("s", "@daily etc/gmt+8", "UTC"), 400, "Asia/Shanghai")

	body := scheduleInZone("s", "@daily", "EST")
	if err := CheckSchedule([]byte(body), nil); err != nil {
		t.Errorf("a check without a cluster refuses the zone: %v", err)
	}
	stored, err := schedule.Parse([]byte(body), a.server.node.Now())
	if err != nil {
		t.Fatal(err)
	}
	a.propose(&fsmpb.Command{Op: &fsmpb.Command_CreateSchedule{CreateSchedule: &fsmpb.CreateSchedule{Schedule: stored}}})

	// The libraries create a schedule, and update it after this error.
	a.wantIn("POST", "/v1/schedules", body, 409, "schedule_exists")
	for _, change := range []string{`{"paused":true}`, `{"cron":"@hourly"}`, `{"cron":"@weekly","time_zone":"EST"}`} {
		a.wantIn("PATCH", "/v1/schedules/s", change, 200, `"time_zone":"EST"`)
	}
	a.wantIn("PATCH", "/v1/schedules/s", `{"time_zone":"MST"}`, 400, "America/Denver")
	a.wantIn("PATCH", "/v1/schedules/s", `{"time_zone":"America/New_York"}`, 200)
	a.wantIn("PATCH", "/v1/schedules/s", `{"time_zone":"EST"}`, 400, "America/New_York")
}

func TestOnlyAStoredScheduleHasARangeThatLeavesItsField(t *testing.T) {
	a, _ := newPermissionAPI(t)
	const old, refusal = "0 24-2 * * *", "an hour from 0 to 23, also at both ends"
	body := scheduleInZone("s", old, "UTC")
	declared := `{"mode":"sync","schedules":[` + body + `]}`
	a.wantIn("POST", "/v1/schedules", body, 400, refusal)
	a.wantIn("POST", "/v1/deployments", declared, 400, refusal)
	a.wantIn("POST", "/v1/queues/q/schedules", `{"id":"c17","cron":"`+old+`","message":{"MessageBody":"x"}}`, 400, refusal)

	stored, err := schedule.Parse([]byte(body), a.server.node.Now())
	if err != nil {
		t.Fatal(err)
	}
	a.propose(&fsmpb.Command{Op: &fsmpb.Command_CreateSchedule{CreateSchedule: &fsmpb.CreateSchedule{Schedule: stored}}})
	a.wantIn("POST", "/v1/deployments", declared, 200)
	a.wantIn("PATCH", "/v1/schedules/s", `{"paused":true}`, 200, old)
	a.wantIn("PATCH", "/v1/schedules/s", `{"cron":"0 25-1 * * *"}`, 400, refusal)
}
