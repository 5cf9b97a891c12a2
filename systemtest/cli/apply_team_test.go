//go:build long || system

package cli

import (
	"testing"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// withRights returns an applier that has a new API key.
func (a *applier) withRights(can ...string) *applier {
	key, err := admin.New(a.api).CreateAPIKeyWith(a.T.Context(), "team", admin.APIKeySettings{Can: can})
	must(a.T, err)
	return a.with("FASTQUEUE_API_KEY=" + key.Key)
}

// addTeams creates queues and schedules of the teams a and b. Only a.old is not needed.
func (a *applier) addTeams() {
	a.OK("apply", "-f", a.File("teams.yaml", `
queues:
  - {name: a.jobs}
  - {name: a.old}
  - {name: a.set}
  - {name: a.archive}
  - {name: a.failed, dead_letter_queue: a.archive}
  - {name: b.jobs, dead_letter_queue: a.failed}
schedules:
  - {name: old, queue: a.old, cron: 0 0 29 2 *, paused: true, message: {MessageBody: m}}
  - {name: nightly, queue: b.jobs, cron: 0 0 29 2 *, paused: true, message: {MessageBody: m}}`))
	a.OK("set", "create", "import", "--queue", "a.set", "summary")
}

const takenScheduleName = "queues: [{name: a.new}]\nschedules: [{name: nightly, queue: a.new, cron: 0 0 29 2 *, message: {MessageBody: m}}]"

func TestApplyAmongTeams(t *testing.T) {
	t.Parallel()
	a := newApplier(t)
	a.addTeams()
	const file = "{queues: [{name: a.jobs}], schedules: []}"
	team, viewer := a.withRights("manage a.*"), a.withRights("look a.*")

	for _, reviewer := range []*applier{viewer, a.withRights("look a.*", "manage sandbox")} {
		got := reviewer.Run(file, "apply", "-f", "-", "--prune", "--dry-run")
		a.says(got, []string{"would delete the queue a.old", "would delete the schedule old"})
		if got.Code != harness.ExitDenied {
			t.Errorf("a reviewer gets the exit code %d", got.Code)
		}
	}
	a.withRights("look a.jobs").apply(file, "--prune --dry-run", "", "does not see all queues")
	a.withRights("look a.old", "manage a.jobs").apply(file, "--prune --dry-run", "", "manage them: a.old.", "manage them: old.")

	team.rejects(takenScheduleName, harness.ExitUsage, ":2: a queue that the caller cannot see has a schedule nightly")

	const deletions = "delete schedule old\ndelete queue a.old"
	if got := team.Run(file, "apply", "-f", "-", "--prune", "--dry-run"); got.Stdout != deletions+"\n" {
		t.Errorf("the dry run shows\n%s", got.Stdout)
	}
	team.apply(file, "--prune", deletions, "a queue that the caller cannot see", "dead-letter queue of a.failed", "a set that has not ended")
	viewer.apply(file, "--prune --dry-run", "", "Nothing to change")

	// What the same run deletes or changes needs nothing.
	a.apply("{queues: [{name: a.jobs}, {name: b.jobs}]}", "--prune",
		"update queue b.jobs\n  dead_letter_queue: \"a.failed\" -> \"\"\ndelete queue a.failed\ndelete queue a.archive")
}
