package fsm

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
)

// A write is a script in the language of the scenarios. A tenant runs the lines that begin with "!",
// and the admin runs the others.
type write struct {
	name string
	// needs has a permission for each queue through which the write passes or in which it takes effect.
	needs  string
	script string
	// effect is a part of the last line's output exactly if the write has taken effect.
	effect string
}

// The situations in which writes begin. m1 is a job of pay, whose dead letters go to dead, and from
// there to last.
const (
	allQueues = "create-queue last; create-queue dead dead-letters=last workflow=1; create-queue other;" +
		"create-queue pay dead-letters=dead;"
	jobSent     = "send pay order name=k;"
	jobRuns     = jobSent + "receive pay; save pay r1 charge;"
	jobDied     = jobRuns + "return pay r1 dead=yes;"
	letterRuns  = jobDied + "receive dead;"
	letterDied  = jobDied + "return dead m1 dead=yes;"
	otherRuns   = jobDied + "send other x; receive other;"
	taskRuns    = jobSent + "task delete pay;"
	sagaRuns    = "update-queue pay workflow=1;" + jobRuns
	refundHeld  = sagaRuns + "try pay r1 book on-rollback=other:x;"
	hasSchedule = "schedule s pay x next=1h;"
)

// The parts and effects that several writes share.
const (
	signalsKey     = " name=k if-exists=as_signal;"
	stepsAtHome    = "return dead m1; steps pay m1"
	stepsSentHome  = "return dead m1 to=pay; steps pay m1"
	chainGoesHome  = "return last m1; return dead m1 to=pay;"
	waitsAtHome    = "receive pay tries=true; sleep pay r2 nap delay=1h stoppable=true; steps pay m1"
	countsFromDead = "by=tenant saved-in=dead\n"
	chargesAgain   = "step charge saved-in=pay void"
	rollsBack      = "stop pay m1 why; tick 1m; show other"
	hasOneJob      = "ready=1"
	hasNoJob       = "ready=0 leased=0"
)

var writes = []write{
	// One queue
	{"send", "send:pay", "!send pay x; show pay", hasOneJob},
	{"send on a stream", "send:pay", "!merged pay / 1:send:x; show pay", hasOneJob},
	{"replace", "send:pay", jobSent + "!send pay new name=k if-exists=replace; receive pay", "new"},
	{"signal", "send:pay", jobRuns + "!signal pay name:k go; steps pay m1", "by=tenant\n"},
	{"signal by ID", "manage:pay", jobRuns + "!signal pay m1 go; steps pay m1", "by=tenant\n"},
	{"stop", "send:pay", jobSent + "!stop pay name:k why; show pay", hasNoJob},
	{"cancel", "send:pay", jobSent + "!delete pay name:k; show pay", hasNoJob},
	{"cancel that keeps sends", "send:pay",
		jobRuns + "send pay x" + signalsKey + "!delete pay name:k keep-signals=true; show pay", hasOneJob},
	{"cancel by ID", "manage:pay", jobSent + "!delete pay m1; show pay", hasNoJob},
	{"receive", "receive:pay", jobSent + "!receive pay; show pay", "leased=1"},
	{"acknowledge", "receive:pay", jobRuns + "!delete pay r1; show pay", hasNoJob},
	{"save", "receive:pay", jobRuns + "!save pay r1 ship; steps pay m1", "ship"},
	{"restart", "receive:pay", jobRuns + "!restart pay r1 new; receive pay", "new"},
	{"purge", "manage:pay", jobSent + "!purge-queue pay; show pay", hasNoJob},
	{"delete a queue", "manage:pay", "!delete-queue pay; show pay", "no such"},
	{"bulk delete", "manage:pay", jobSent + "!task delete pay; step t1; show pay", hasNoJob},
	{"bulk stop", "manage:pay", jobSent + "!task stop pay; step t1; show pay", hasNoJob},
	{"pause a task", "manage:pay", taskRuns + "!update-task t1 paused=true; tasks", "paused"},
	{"cancel a task", "manage:pay", taskRuns + "!cancel-task t1; tasks", "cancelled"},
	{"schedule", "manage:pay", "!" + hasSchedule + "tick 1h; fire-schedules; show pay", hasOneJob},
	{"run a schedule", "manage:pay", hasSchedule + "!run-schedule s; show pay", hasOneJob},
	{"delete a schedule", "manage:pay", hasSchedule + "!delete-schedule s; schedules", "nothing"},
	{"customer schedule", "send:pay", "update-queue pay max_schedules=1; !schedule-for pay ada x next=1h; tick 1h; fire-customers; show pay", hasOneJob},
	{"delete a customer schedule", "send:pay",
		"update-queue pay max_schedules=1; schedule-for pay ada x next=1h; !unschedule-for pay ada; customer-schedules pay", "nothing"},
	{"open a set", "send:pay", "!create-set s pay x; seal-set s; show pay", hasOneJob},
	{"seal a set", "send:pay", "create-set s pay x; !seal-set s; show pay", hasOneJob},

	// From one queue to another
	{"follow-up job", "receive:pay send:other",
		jobRuns + "!delete-and-send pay r1 other:x; show other", hasOneJob},
	{"send that continues a job", "receive:pay send:other", "!send other x continues=pay; show other", hasOneJob},
	{"send of a step", "receive:pay send:other",
		jobRuns + "!save pay r1 ask send=other:x; show other", hasOneJob},
	{"send of a restart", "receive:pay send:other",
		jobRuns + "!restart pay r1 new send=other:x; show other", hasOneJob},
	{"call", "receive:pay send:other",
		jobRuns + "!call pay r1 ask to=other children=1; show other", hasOneJob},
	{"move", "manage:pay send:other", jobSent + "!return pay m1 to=other; show other", hasOneJob},
	{"move with steps", "receive:pay send:other receive:other",
		jobRuns + "!return pay r1 to=other; show other", hasOneJob},
	{"bulk move with steps", "manage:dead send:other receive:other",
		jobDied + "!task return dead to=other; step t1; show other", hasOneJob},
	{"move a schedule", "manage:pay manage:other",
		hasSchedule + "!update-schedule s queue=other; schedules", "for other"},
	{"join a set", "send:pay send:other", "create-set s other; !send pay x set=s; set s", "total=1"},
	{"cancel a set", "manage:pay send:other",
		"create-set s other; send pay x set=s; !delete-set s cancel=true; tasks", "in pay"},
	{"name a dead-letter queue", "manage:new send:dead",
		"!create-queue new dead-letters=dead; show new", hasNoJob},
	{"bring steps to a dead-letter queue", "manage:pay send:other receive:other",
		"!update-queue pay dead-letters=other;" + jobDied + "steps other m1", "saved-in=pay\n"},
	{"name a queue for notices", "manage:other send:pay",
		"!update-queue other on-dead=pay; send other x; return other m1 dead=yes; show pay", hasOneJob},
	{"subscribe", "manage:pay receive:news",
		"create-topic news; !update-queue pay topics=news; send news x; show pay", hasOneJob},
	{"join a limiter", "manage:pay send:api",
		"create-queue api limiter=1 paused=1;" + jobSent + "!update-queue pay limited-by=api; receive pay; show pay", hasOneJob},
	{"signal a dead-letter handler through the source", "send:pay send:dead",
		jobDied + "!signal pay name:k go; steps dead m1", "by=tenant saved-in=pay\n"},

	// Rollbacks. The worker who has held a compensation has allowed its send.
	{"compensation of a step", "receive:pay send:other",
		sagaRuns + "!try pay r1 book on-rollback=other:x;" + rollsBack, hasOneJob},
	{"compensation of a call", "receive:pay send:last send:other",
		sagaRuns + "!call pay r1 book to=last children=1 on-rollback=other:x; purge-queue last;" + rollsBack, hasOneJob},
	{"commit", "receive:pay", refundHeld + "!try pay r1 ship commit=true;" + rollsBack, hasNoJob},
	{"rollback by a stop", "send:pay", refundHeld + "return pay r1; !stop pay name:k why; show other", hasOneJob},
	{"rollback by a failure", "receive:pay",
		refundHeld + "!return pay r1 dead=yes roll-back=true; show other", hasOneJob},
	{"rollback by a bulk stop", "manage:pay",
		refundHeld + "return pay r1; !task stop pay before-commit=true; step t1; show other", hasOneJob},
	{"stop that withdraws a commit", "send:pay", jobSent + "receive pay rollbacks=true;" +
		"call pay r1 ship to=other children=1 commit=true stoppable=true; !stop pay name:k why; show other", hasNoJob},
	{"forced stop", "manage:pay", refundHeld + "try pay r1 ship commit=true; return pay r1 dead=yes;" +
		"!stop pay name:k why force=true; show other", hasOneJob},
	{"forced cancel", "manage:pay", refundHeld + "!delete pay name:k force=true; show pay", hasNoJob},
	{"forced bulk delete", "manage:pay", refundHeld + "!task delete pay force=true; step t1; show pay", hasNoJob},

	// The manager of the second queue has allowed these with a setting.
	{"publish", "send:news",
		"create-topic news; update-queue pay topics=news; !send news x; show pay", hasOneJob},
	{"fail", "receive:pay", jobRuns + "!return pay r1 dead=yes; show dead", hasOneJob},
	{"retry a dead letter", "manage:dead", jobDied + "!return dead m1; show pay", hasOneJob},
	{"bulk retry", "manage:dead", jobDied + "!task return dead; step t1; show pay", hasOneJob},

	// Writes to a dead letter that take effect in the dead-letter queue
	{"signal its handler", "send:dead", jobDied + "!signal dead name:k go; steps dead m1", countsFromDead},
	{"cancel it", "send:dead", jobDied + "!delete dead name:k; show dead", hasNoJob},
	{"replace it", "send:dead", jobSent + "return pay m1 dead=yes;" +
		"!send dead new name=k if-exists=replace; return dead name:k; receive dead", "new"},
	{"save a step that outlasts a retry", "receive:dead", letterRuns + "!save dead r2 refund;" +
		"return dead m1; return pay m1 dead=yes; steps dead m1", "refund saved-in=dead\n"},
	{"redo a step of its handler", "manage:dead", letterRuns + "save dead r2 refund; return dead r2;" +
		"!return dead m1 redo=refund; steps dead m1", "refund saved-in=dead void"},

	// Writes to a dead letter that take effect in its source
	{"source: edit", "manage:dead manage:pay", jobDied + "!return dead m1 body=corrected; receive pay", "corrected"},
	{"source: rerun", "manage:dead manage:pay",
		"update-queue dead keep_finished=60;" + letterRuns + "delete dead r2; !return dead m1 rerun=true; show dead", hasOneJob},
	{"source: bulk rerun", "manage:dead manage:pay", "update-queue dead keep_finished=60;" + letterRuns +
		"delete dead r2; !task rerun dead state=done; step t1; show dead", hasOneJob},
	{"source: signal", "send:dead send:pay",
		jobDied + "!signal dead name:k go;" + stepsAtHome, countsFromDead},
	{"source: signal by ID", "manage:dead manage:pay",
		jobDied + "!signal dead m1 go;" + stepsAtHome, countsFromDead},
	{"source: signal on a stream", "send:dead send:pay",
		jobDied + "!merged dead / 1:signal:name:k signal=go;" + stepsAtHome, countsFromDead},
	{"source: take the idempotency key of a signal", "send:dead send:pay",
		jobDied + "!signal dead name:k go key=i; signal pay name:k go key=i", "replayed"},
	{"source: stop", "send:dead send:pay",
		jobDied + "!stop dead name:k why; return dead m1;" + waitsAtHome, "stop nap"},
	{"source: stop by ID", "manage:dead manage:pay",
		jobDied + "!stop dead m1 why; return dead m1;" + waitsAtHome, "stop nap"},
	{"source: bulk stop", "manage:dead manage:pay",
		jobDied + "!task stop dead; step t1; return dead m1;" + waitsAtHome, "stop nap"},
	{"source: send as a signal", "send:dead send:pay",
		jobDied + "!send dead x" + signalsKey + stepsAtHome, countsFromDead},
	{"source: send as a signal on a stream", "send:dead send:pay",
		jobDied + "!merged dead / 1:send:x" + signalsKey + stepsAtHome, countsFromDead},
	{"source: signal behind a replacement", "send:dead send:pay", jobDied +
		"send dead new name=k if-exists=replace; !send dead x" + signalsKey + stepsAtHome, countsFromDead},
	{"source: follow-up job as a signal", "receive:other send:dead send:pay",
		otherRuns + "!delete-and-send other r2 dead:x" + signalsKey + "show other", hasNoJob},
	{"source: send of a step as a signal", "receive:other send:dead send:pay",
		otherRuns + "!save other r2 ask send=dead:x" + signalsKey + stepsAtHome, countsFromDead},
	{"source: send of a restart as a signal", "receive:other send:dead send:pay",
		otherRuns + "!restart other r2 new send=dead:x" + signalsKey + stepsAtHome, countsFromDead},
	{"source: schedule as a signal", "manage:dead send:pay",
		jobDied + "schedule s dead x" + signalsKey + "!run-schedule s;" + stepsAtHome, countsFromDead},
	{"source: redo", "manage:dead manage:pay",
		jobDied + "!return dead m1 redo=charge; steps pay m1", chargesAgain},
	{"source: redo of a whole call", "manage:dead manage:pay", jobRuns + "call pay r1 ask to=other children=1;" +
		"receive other; delete other r2; return pay m1 dead=yes; !return dead m1 redo-calls=ask; steps pay m1", "redone"},
	{"source: redo in place", "manage:dead manage:pay",
		jobDied + "!return dead m1 redo=charge to=dead;" + stepsAtHome, chargesAgain},
	{"source: bulk redo", "manage:dead manage:pay",
		jobDied + "!task return dead redo=charge; step t1; steps pay m1", chargesAgain},
	{"source: save", "receive:dead receive:pay",
		letterRuns + "!save dead r2 check;" + stepsSentHome, "check saved-in=dead\n"},
	{"source: sleep", "receive:dead receive:pay",
		letterRuns + "!sleep dead r2 nap delay=1s; tick 1s;" + stepsSentHome, "after 1s\n"},
	{"source: wait that ends there", "receive:dead receive:pay", letterRuns +
		"!wait-for dead r2 veto delay=1s; return dead m1 to=pay; tick 1s; steps pay m1", "after 1s\n"},
	{"source: result of a child", "receive:dead send:other receive:pay", letterRuns +
		"!call dead r2 check to=other children=1; delete other m2;" + stepsSentHome, "cancelled saved-in=dead\n"},
	{"source: blame a signal", "receive:dead receive:pay", "update-queue dead dead-letters=;" + letterRuns +
		"signal pay m1 veto; signal pay m1 veto; !return dead r2 dead=yes failed-step=veto failed-signal=2;" + stepsAtHome, "void"},
	{"source: signal before a move through a third queue", "send:dead send:pay", jobDied +
		"!signal dead name:k go; return dead m1 to=other; return other m1 to=pay; steps pay m1", countsFromDead},
	{"source: redo in a move through a third queue", "manage:dead send:other receive:other manage:pay",
		jobDied + "!return dead m1 to=other redo=charge; return other m1 to=pay; steps pay m1", chargesAgain},
	{"source: move through a third queue", "manage:dead manage:other send:pay receive:pay",
		jobDied + "!return dead m1 to=other; !return other m1 to=pay; show pay", hasOneJob},

	// The same in a chain of dead-letter queues
	{"chain: signal for the second queue", "send:last send:dead",
		letterDied + "!signal last name:k go; return last m1; steps dead m1", "saved-in=last\n"},
	{"chain: signal for the first queue", "send:last send:pay",
		letterDied + "!signal last name:k go;" + chainGoesHome + "steps pay m1", "saved-in=last\n"},
	{"chain: signal on the way back", "send:dead send:pay", letterDied +
		"return last m1; !signal dead name:k go; return dead m1 to=pay; steps pay m1", countsFromDead},
	{"chain: stop", "send:last send:dead send:pay",
		letterDied + "!stop last name:k why;" + chainGoesHome + waitsAtHome, "stop nap"},
	{"chain: redo", "manage:last manage:dead manage:pay",
		letterDied + "!return last m1 redo=charge;" + chainGoesHome + "steps pay m1", chargesAgain},
}

// commandsWithoutRow says why the other commands need no row in writes.
var commandsWithoutRow = map[string]string{
	"only nodes propose it": "tick init_cluster put_member remove_member register_session raise_level " +
		"record_key_use delete_idle_queue step_task trim_finished fire_customer_schedules",
	"it needs admin": "put_join_key remove_join_key rotate_keys pause_cluster set_rights put_issuer " +
		"delete_issuer put_quota delete_quota",
	"it changes no queue": "authorize register_user login refresh_token change_password delete_user " +
		"logout reset_password create_api_key delete_api_key update_api_key",
	"it is applied as merged": "merged_sends",
}

// otherVerbs has the most that a tenant can do in a queue without a permission.
var otherVerbs = map[string][]string{"send": {"receive"}, "receive": {"send"}, "manage": {"send", "receive"}}

// Each write must take effect with exactly its permissions, and not if any one of them is missing.
func TestWritesNeedPermissionWhereTheyTakeEffect(t *testing.T) {
	covered := map[protoreflect.Name]bool{}
	for _, w := range writes {
		needs := strings.Fields(w.needs)
		if ok, transcript := w.run(t, needs, covered); !ok {
			t.Errorf("%s: no effect with %s:\n%s", w.name, needs, transcript)
		}
		for i, missing := range needs {
			can := slices.Delete(slices.Clone(needs), i, i+1)
			verb, queue, _ := strings.Cut(missing, ":")
			for _, other := range otherVerbs[verb] {
				can = append(can, other+":"+queue)
			}
			if ok, transcript := w.run(t, can, covered); ok {
				t.Errorf("%s: takes effect without %s:\n%s", w.name, missing, transcript)
			}
		}
	}
	for _, names := range commandsWithoutRow {
		for name := range strings.FieldsSeq(names) {
			covered[protoreflect.Name(name)] = true
		}
	}
	commands := (&fsmpb.Command{}).ProtoReflect().Descriptor().Oneofs().ByName("op").Fields()
	for i := range commands.Len() {
		if name := commands.Get(i).Name(); !covered[name] {
			t.Errorf("the command %s needs a row in writes, or a reason in commandsWithoutRow", name)
		}
	}
}

// run reports whether a write takes effect, and adds the commands of the tenant to covered.
func (w write) run(t *testing.T, can []string, covered map[protoreflect.Name]bool) (ok bool, transcript string) {
	s := newScenario(t)
	defer s.fsm.Close()
	s.command("register tenant can=" + strings.Join(can, ","))
	var output string
	for line := range strings.SplitSeq(allQueues+w.script, ";") {
		line, ofTenant := strings.CutPrefix(strings.TrimSpace(line), "!")
		switch {
		case ofTenant:
			output = s.command(line + " as=tenant")
			covered[s.lastCommand()] = true
		case line == "step t1" && len(s.tasks) == 0: // the task was rejected
			continue
		default:
			output = s.command(line)
		}
		transcript += line + ": " + output
	}
	return strings.Contains(output, w.effect), transcript
}

func (s *scenario) lastCommand() protoreflect.Name {
	entry, err := decodeEntry(s.logs[len(s.logs)-1].Data)
	c := &fsmpb.Command{}
	if err != nil || codec.Decode(entry.Commands[0], c) != nil {
		s.t.Fatal("the last log entry is damaged")
	}
	m := c.ProtoReflect()
	return m.WhichOneof(m.Descriptor().Oneofs().ByName("op")).Name()
}
