package httpd

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm"
)

func TestLimitersAreNeverIgnoredDuringAnUpgrade(t *testing.T) {
	a := newUpgradingAPI(t, fsm.LimiterLevel-1)
	a.undocumented = true // one name is invalid
	for _, request := range []string{
		`POST /v1/queues {"name":"new","limiter":true,"max_leased":1}`,
		`POST /v1/queues {"name":"new","limitedBy":"api"}`,
		`POST /v1/queues {"name":"new","limited_by":"a b"}`,
		`PATCH /v1/queues/q {"limited_by":"api","max_length":7}`,
	} {
		parts := strings.SplitN(request, " ", 3)
		a.rejectsWith(a.do(parts[0], parts[1], parts[2]), 409, fsm.CodeUpgradeUnfinished, "need version 0.7")
	}
	a.expectError(a.do("GET", "/v1/queues/new", ""), 404, fsm.CodeQueueNotFound)
	a.shows(a.do("GET", "/v1/queues/q", ""), `{"max_length":10000}`)

	a.must("POST", "/v1/queues", `{"name":"new","limiter":false,"limited_by":""}`)
	a.shows(a.do("PATCH", "/v1/queues/q", `{"limited_by":"","max_length":7}`), `{"max_length":7}`)
}
