//go:build long

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestQuotas(t *testing.T) {
	n := startFieldNode(t)
	token, err := n.api.Token(t.Context())
	must(t, err)
	t.Setenv(cli.APIKeyVariable, token)                                             // of the admin
	t.Run("files", func(t *testing.T) { fieldTest{t, n, "files"}.appliedQuotas() }) // needs a node without quotas
	t.Run("typed", func(t *testing.T) { fieldTest{t, n, "typed"}.typedQuotas() })
	t.Run("usage", func(t *testing.T) { fieldTest{t, n, "usage"}.quotaBelowUsage() })
	t.Run("lifted", func(t *testing.T) { fieldTest{t, n, "lifted"}.liftedLimits() })
	t.Run("merged", func(t *testing.T) { fieldTest{t, n, "merged"}.deletedInnerQuota() })
	t.Run("room", func(t *testing.T) { fieldTest{t, n, "room"}.fileAboveMaxObjects() })
	t.Run("stuck", func(t *testing.T) { fieldTest{t, n, "stuck"}.blockedQueue() })
	t.Run("team", func(t *testing.T) { fieldTest{t, n, "team"}.quotaOutsideOfTheFile() })
	t.Run("trim", func(t *testing.T) { fieldTest{t, n, "trim"}.trimmedResults() })
	t.Run("unit", func(t *testing.T) { fieldTest{t, n, "unit"}.forgottenUnit() })
}

func (f fieldTest) appliedQuotas() {
	if got := f.out("export"); strings.Contains(got, "quotas") {
		f.Errorf("older programs could not apply this export:\n%s", got)
	}
	f.out("send", "files.a", "x", "--create")
	f.out("send", "files.big", "x", "--create")
	const file = "quotas: [{prefix: $., max_bytes: 100B, max_objects: 1}, {prefix: $.big, max_bytes: 5 Gi}]"
	f.wantSaid(f.applying(file), "create quota files.big create quota files.", "has 1 of 1", "has 103 B")
	f.wantOutput("max_objects: 1 - prefix: files.big max_bytes: 5GiB queues:", "export")
	f.wantSaid(f.applying(f.out("export")), "Nothing to change")

	f.out("quota", "set", "files.", "--full")
	f.wantSaid(f.applying(file), "is marked as full", "Nothing to change")
	f.wantSaid(f.applying("{queues: [{name: $.new}], quotas: [{prefix: $., max_bytes: 5GB}]}"),
		"max_bytes: 100B -> 5GB max_objects: 1 -> 0 create queue files.new")
	f.wantSaid(f.applying("schedules: []", "--prune"), "Nothing to change")
	f.wantSaid(f.applying("quotas: []", "--prune"), "delete quota files.big", "files. is not in the file, but stays")
	f.wantSaid(f.applying("quotas: [{prefix: $., max_bytes: 0, full: false}]"), "full: true -> false")
	f.out("send", "files.a", "x")

	for entries, says := range map[string]string{
		`{prefix: ""}`:                    "start of a queue name",
		`{prefix: "a.*"}`:                 "have no *",
		`{max_bytes: 1B}`:                 "prefix is missing",
		`{prefix: a}, {prefix: a}`:        "given twice",
		`{prefix: a, max_bytes: -1}`:      "0 for no limit",
		`{prefix: a, max_bytes: 9000TiB}`: "use 0 to",
		`{prefix: a, max_objects: -1}`:    "use 0 to",
	} {
		f.wantFailure(cli.ExitUsage, says, f.applying("quotas: ["+entries+"]")...)
	}
	f.useRights("manage files.*")
	f.wantFailure(cli.ExitDenied, "only admins", f.applying(file)...)
	f.wantSaid(f.applying(f.out("export")), "Nothing to change")
}

func (f fieldTest) typedQuotas() {
	f.Setenv("FASTQUEUE_FULL", "true")
	for size, bytes := range map[string]string{
		"5GB": "5000000000", "5 GiB": "5368709120", "5Gi": "5368709120", "1.5g": "1610612736", "0": "0", "0GB": "0",
	} {
		f.wantOutput(`"max_bytes": `+bytes+`, "max_objects": 0, "full": false`,
			"quota", "set", "typed.", "--max-bytes", size, "-o", "json")
	}
	for _, prefix := range []string{"", ".", "..", "typed.*", "a/b"} {
		f.wantFailure(cli.ExitUsage, "prefix must", "quota", "set", prefix, "--full")
	}
	for flags, says := range map[string]string{
		"": "nothing to set", "--max-bytes -1": "0 for no limit", "--max-objects -1": "from 0",
		"--max-bytes 5 GiB": "", "--full false": "",
	} {
		f.wantFailure(cli.ExitUsage, says, strings.Fields("quota set typed. "+flags)...)
	}
	f.wantSaid(strings.Fields("quota set type --full"), "covers no queue", `"typed." have their own quota`)
	f.out("quota", "delete", "typed.")
	f.wantFailure(cli.ExitNotFound, "quota_not_found", "quota", "delete", "typed.")
}

func (f fieldTest) quotaBelowUsage() {
	f.out("delete", f.name, f.sendKept("x", "--create"))
	f.out("send", "usage.large", strings.Repeat("x", 1945), "--create")
	f.wantOutput("usage.large 2.0 KiB 0 B 1 1 active usage 0 B 103 B", "queue", "list", "--usage", "--prefix", f.name)
	f.wantOutput("bytes 2.0 KiB demand 1", "queue", "show", "usage.large")
	f.wantSaid(strings.Fields("quota set usage --max-bytes 1KiB"),
		"has 2.0 KiB of unfinished jobs", "at twice its limit", "deletes 103 B of finished jobs")
	f.useRights("manage usage*")
	f.wantFailure(cli.ExitConflict, `The quota "usage"`, "send", f.name, "x")
	f.wantSaid([]string{"queue", "show", f.name}, "sends fail until they take less than 1.0 KiB")
	f.wantSaid([]string{"quota", "list"}, "STATE usage 2.0 KiB", "1.0 KiB 2 - at max bytes")
	f.wantFailure(cli.ExitDenied, "admin", "quota", "set", f.name, "--max-bytes", "0")
}

func (f fieldTest) liftedLimits() {
	const says = `"lifted.a" has no max_bytes, and the limit of "lifted." does not apply`
	f.out("quota", "set", "lifted.", "--max-bytes", "1MiB")
	f.wantSaid(strings.Fields("quota set lifted.a --full"), says)
	f.wantSaid(strings.Fields("quota set lifted.a --full=false"), says, "quota delete lifted.a")
	f.wantSaid(strings.Fields("quota set lifted. --max-objects 9"), "no max_bytes or max_objects")
	f.wantSaid(f.applying("quotas: [{prefix: $., max_bytes: 2MiB}]"), says)
	f.wantOutput("2.0 MiB 0 - ok", "quota", "set", "lifted.a", "--keep-limits")
	f.wantOutput("2.0 MiB 0 - marked as full", "quota", "set", "lifted.b", "--full", "--keep-limits")
	f.wantOutput("5.0 MiB", "quota", "set", "lifted.b", "--max-bytes", "5MiB", "--keep-limits")
	f.wantOutput("5.0 MiB", "quota", "set", "lifted.b", "--keep-limits")
}

func (f fieldTest) deletedInnerQuota() {
	f.out("delete", f.name, f.sendKept("x", "--create"))
	f.out(f.applying("quotas: [{prefix: merge, max_bytes: 50B}, {prefix: $, max_bytes: 1MiB}]")...)
	f.wantSaid(f.applying("quotas: [{prefix: merge, max_bytes: 50B}]", "--prune"),
		`"merge" deletes 53 B of finished jobs`)
	f.out("quota", "set", f.name, "--max-bytes", "1MiB")
	f.out("send", f.name, "x")
	f.wantSaid([]string{"quota", "delete", f.name}, `now count for "merge"`, "sends fail")
}

func (f fieldTest) fileAboveMaxObjects() {
	const file = "queues: [{name: $.a}, {name: $.b}]\nquotas:\n- {prefix: $., max_objects: 1}\n"
	f.wantFailure(cli.ExitUsage, "at least 2 queues and schedules", f.applying(file)...)
	f.wantSaid(f.applying(file+"- {prefix: $.b}"), "create quota room. create queue room.a")
	f.out("quota", "delete", "room.b")
	f.wantSaid(f.applying(file), "has 2 of 1", "Nothing to change")
}

func (f fieldTest) forgottenUnit() {
	f.wantFailure(cli.ExitUsage, "add a unit", "quota", "set", f.name, "--max-bytes", "5")
	f.wantFailure(cli.ExitUsage, "add a unit", f.applying("quotas: [{prefix: $, max_bytes: 500}]")...)
	f.wantOutput("5 B", "quota", "set", f.name, "--max-bytes", "5B")
	f.wantOutput("1.0 MiB", "quota", "set", f.name, "--max-bytes", "1048576")
}

func (f fieldTest) blockedQueue() {
	f.out("send", f.name, "x", "--create")
	f.out("send", "stuck.next", "x", "--create")
	f.out("quota", "set", "stuck.", "--max-bytes", "1B")
	got, err := f.api.Receive(f.Context(), f.name, client.ReceiveOptions{})
	must(f.T, err)
	next := client.FollowUp{Queue: "stuck.next", Message: client.Message{Body: "x"}}
	if f.api.Delete(f.Context(), f.name, got[0].ReceiptHandle, next) == nil {
		f.Fatal("the follow-up job has room")
	}
	const says = `blocked by stuck.next (max_bytes of the quota "stuck.")`
	f.wantOutput(says, "queue", "list")
	f.wantOutput(says, "queue", "show", f.name)
	f.out("quota", "delete", "stuck.")
	must(f.T, f.api.Delete(f.Context(), f.name, got[0].ReceiptHandle, next))
	if got := f.out("queue", "show", f.name, "-o", "json"); strings.Contains(got, "blocked_by") {
		f.Errorf("the queue is still blocked: %s", got)
	}
}

func (f fieldTest) quotaOutsideOfTheFile() {
	f.out("quota", "set", "team.", "--max-objects", "2")
	f.useRights("manage team.*")
	tooMany := "queues: [{name: $.a}, {name: $.b}, {name: $.c}]"
	for _, flag := range []string{"--dry-run", "--dry-run=false", "--prune"} {
		f.wantFailure(cli.ExitUsage, "at least 3 queues and schedules", f.applying(tooMany, flag)...)
	}
	f.wantSaid(f.applying("queues: [{name: $.a}]"), "create queue team.a")
	f.out("queue", "create", "team.temporary", "--delete-when-idle", "1h")
	stdout, stderr, err := typed(f.T, "", f.applying("queues: [{name: $.b}]", "--dry-run")...)
	wantError(f.T, err, cli.ExitDiffers, "changes to make: 1")
	if !strings.Contains(stdout+stderr, "take 1 of its 2 objects") {
		f.Errorf("the dry run does not warn: %s%s", stdout, stderr)
	}
}

func (f fieldTest) trimmedResults() {
	f.out("delete", f.name, f.sendKept("x", "--create"))
	f.out("quota", "set", f.name, "--max-bytes", "77B")
	for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		got := strings.Join(strings.Fields(f.out("quota", "list")), " ")
		if strings.Contains(got, "77 B 1 - deleting results") {
			break
		}
		if time.Since(began) > time.Minute {
			f.Fatalf("the list is %s", got)
		}
	}
	if got := f.out("export"); strings.Contains(got, "trimming") {
		f.Errorf("the export has a state:\n%s", got)
	}
}
