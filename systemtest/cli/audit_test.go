//go:build long || system

package cli

import (
	"encoding/json"
	"regexp"
	"testing"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestAuditShowsWhoPurgedAQueue(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1)
	s := harness.NewShell(t, c.Members[0])
	s.OK("auth", "login", "admin", "--password-file", s.File("password", harness.AdminPassword+"\n"))
	s.OK("send", "jobs", "x", "--create")
	s.OK("queue", "purge", "jobs", "--yes")
	key := s.File("key", s.OK("auth", "api-key", "create", "shop", "--can", "send jobs"))
	s.Refused(harness.ExitDenied, "forbidden", "queue", "purge", "jobs", "--yes", "--api-key-file", key)
	s.Refused(harness.ExitDenied, "forbidden", "audit", "--api-key-file", key)

	want := regexp.MustCompile(`(?m)^TIME .*\n.* admin +create_queue +jobs .*\n.* admin +purge +jobs +127\.0\.0\.1 +1 message *\n.* shop \(key \d+\) +purge +jobs +127\.0\.0\.1 +rejected: forbidden *\n$`)
	if got := s.OK("audit", "--queue", "jobs"); !want.MatchString(got) {
		t.Errorf("the queue has the records\n%s", got)
	}
	var list struct {
		Records []admin.AuditRecord `json:"records"`
	}
	if err := json.Unmarshal([]byte(s.OK("audit", "--by", "shop", "-o", "json")), &list); err != nil || len(list.Records) != 1 || list.Records[0].APIKeyID == "" {
		t.Errorf("the key has the records %+v, %v", list.Records, err)
	}
}
