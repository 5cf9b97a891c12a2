package systemtest

import (
	"encoding/json"
	"regexp"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

func TestAuditShowsWhoPurgedAQueue(t *testing.T) {
	c := startCluster(t, 1)
	s := newShell(t, c.nodes[0])
	s.ok("auth", "login", "admin", "--password-file", s.file("password", testPassword+"\n"))
	s.ok("send", "jobs", "x", "--create")
	s.ok("queue", "purge", "jobs", "--yes")
	key := s.file("key", s.ok("auth", "api-key", "create", "shop", "--can", "send jobs"))
	s.refused(exitDenied, "forbidden", "queue", "purge", "jobs", "--yes", "--api-key-file", key)
	s.refused(exitDenied, "forbidden", "audit", "--api-key-file", key)

	want := regexp.MustCompile(`(?m)^TIME .*\n.* admin +create_queue +jobs .*\n.* admin +purge +jobs +127\.0\.0\.1 +1 message *\n.* shop +purge +jobs +127\.0\.0\.1 +rejected: forbidden *\n$`)
	if got := s.ok("audit", "--queue", "jobs"); !want.MatchString(got) {
		t.Errorf("the queue has the records\n%s", got)
	}
	var list struct {
		Records []client.AuditRecord `json:"records"`
	}
	if err := json.Unmarshal([]byte(s.ok("audit", "--by", "shop", "-o", "json")), &list); err != nil || len(list.Records) != 1 || list.Records[0].APIKeyID == "" {
		t.Errorf("the key has the records %+v, %v", list.Records, err)
	}
}
