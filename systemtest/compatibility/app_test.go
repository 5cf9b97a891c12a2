//go:build system

package compatibility

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

func TestSystemAppsTakeTurnsInGo(t *testing.T) {
	t.Parallel()
	alternateApps(t, "go")
}

func TestSystemAppsTakeTurnsInPython(t *testing.T) {
	t.Parallel()
	alternateApps(t, "python")
}

func TestSystemAppsTakeTurnsInTypeScript(t *testing.T) {
	t.Parallel()
	alternateApps(t, "typescript")
}

// alternateApps deploys the same App with the library of the release and with today's, as in an
// upgrade and in a rollback. The node is upgraded while a workflow of the release waits.
func alternateApps(t *testing.T, language string) {
	released := testProgram(t, language, releasedSource(t), "shop")
	today := testProgram(t, language, todaysSource(t), "shop")
	c := startNode(t, release.Program(t, release.Latest))
	key := get(admin.New(c.admin()).CreateAPIKey(t.Context(), "apps", []string{"manage *"}, 0))(t)
	released, today = c.withKey(released, key), c.withKey(today, key)
	upgrade := &sharedApp{t: t, api: c.admin(), name: "upgrade", first: released, second: today}
	rollback := &sharedApp{t: t, api: c.admin(), name: "rollback", first: today, second: released}

	upgrade.beginOrders()
	c.stop(c.Nodes...)
	c.shortenLevelDelay()
	c.start(harness.Program(t), c.Nodes...)
	c.waitLevel(fsm.MaxLevel)
	rollback.beginOrders()
	for _, app := range []*sharedApp{upgrade, rollback} {
		app.finishOrders()
		app.pruneAndRestore()
	}
}

// sharedApp is an App that two versions of a library run in turn. The arguments of testdata/shop.*
// are the name of the App and one of these words:
//
//	sync   sync, and print the changes
//	prune  the same with pruning, and without the job types "mail" and "report"
//	send   send the orders "lamp" and "broken", and print their IDs
//	work   work until no job is ready. Each effect of a handler prints a line
type sharedApp struct {
	t             *testing.T
	api           *client.Client
	name          string
	first, second *exec.Cmd
	ids           []string // of the orders
	effects       []string // of all workers
}

// run returns the lines that a copy of a prepared program prints.
func (a *sharedApp) run(program *exec.Cmd, action string) []string {
	a.t.Helper()
	cmd := command(a.t, program.Path, slices.Concat(program.Args[1:], []string{a.name, action})...)
	cmd.Env = program.Env
	return slices.Collect(strings.Lines(outputOf(a.t, cmd)))
}

func (a *sharedApp) beginOrders() {
	equal(a.t, a.name+": the first sync reports changes", len(a.run(a.first, "sync")) > 0, true)
	a.ids = a.run(a.first, "send")
	equal(a.t, a.name+": number of orders", len(a.ids), 2)
	a.effects = a.run(a.first, "work")
	equal(a.t, a.name+": the order has begun", slices.Contains(a.effects, "charge lamp\n"), true)
}

func (a *sharedApp) finishOrders() {
	t, queue, order := a.t, a.name+".checkout", client.ByKey("lamp")
	equal(t, a.name+": changes of the other version", a.run(a.second, "sync"), nil)
	equal(t, a.name+": ID of a repeated order", a.run(a.second, "send")[0], a.ids[0])
	get(a.api.Signal(t.Context(), queue, order, "approval", `"ada"`))(t)
	a.effects = append(a.effects, a.run(a.second, "work")...)
	slices.Sort(a.effects)
	equal(t, a.name+": effects", strings.Join(a.effects, ""),
		"alert broken\ncharge lamp\nmail lamp\nprice lamp\n")
	done := get(a.api.PeekOne(t.Context(), queue, order.OrEnded()))(t)
	equal(t, a.name+": result", done.Result, `"4 ada"`)
}

// pruneAndRestore checks that each version understands the tags that the other one has written.
func (a *sharedApp) pruneAndRestore() {
	a.requireTriggers("at first", true)
	a.run(a.second, "prune")
	a.requireTriggers("after pruning", false)
	a.run(a.first, "work")
	a.requireTriggers("after the start of an outdated worker", false)
	a.run(a.first, "sync")
	a.requireTriggers("after a sync of the earlier declarations", true)
	equal(a.t, a.name+": last changes of the other version", a.run(a.second, "sync"), nil)
}

// requireTriggers checks whether the subscription and the schedule of the App are active.
func (a *sharedApp) requireTriggers(when string, areActive bool) {
	t := a.t
	t.Helper()
	mail := get(a.api.Queue(t.Context(), a.name+".mail"))(t)
	equal(t, a.name+": subscribed "+when, slices.Contains(mail.Topics, a.name+".paid"), areActive)
	report := get(a.api.Schedule(t.Context(), a.name+".report"))(t)
	equal(t, a.name+": scheduled "+when, !report.Paused, areActive)
}
