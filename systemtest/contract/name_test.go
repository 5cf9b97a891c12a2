//go:build system

package contract

import (
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestSystemWorkerNameHasTheRelease(t *testing.T) {
	t.Parallel()
	hash := strings.Repeat("0123456789", 4)
	runChecks(t,
		nameEnds("blank", " \t\x01\n", ""),
		nameEnds("bad characters", " \x1b v1\xff\"2\n@\\/3\x7f \n", `@v1"2@\/3`),
		nameEnds("too long", strings.Repeat("x", 120)+hash, "@"+hash),
		nameEnds("cut within a character", "€"+hash[:38], "@"+hash[:38]),
	)
}

// nameEnds checks what follows the process ID in the name of a worker with this FASTQUEUE_RELEASE.
func nameEnds(name, release, want string) check {
	return check{name: name, run: func(s *scene) {
		s.create(client.QueueSettings{MaxAttempts: 1})
		s.send("a fail no luck")
		s.start(options{release: release})
		within(s.T, nodes.Timeout, "the job is dead", func() bool { return len(s.dead()) > 0 })
		got := s.message("a").Failures[0].Worker
		if !regexp.MustCompile(`^[^/]+/\d+` + regexp.QuoteMeta(want) + `$`).MatchString(got) {
			s.Errorf("the worker is %q, want HOST/PID%s", got, want)
		}
	}}
}
