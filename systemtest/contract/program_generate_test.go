//go:build system

package contract

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/fastqueue/fastqueue/client"
)

const (
	always     = 1_000_000 // as the number of failures
	killPeriod = 100       // one of so many consecutive seeds kills the worker

	restartSuffix = ".r" // each restart appends it to the name of the job
)

// instruction is a part of a random program. doc.go describes what workers do with it.
type instruction struct {
	Op       string         `json:"op"`
	Name     string         `json:"name"`
	Attempts int            `json:"attempts,omitzero"`
	Times    int            `json:"times,omitzero"`
	Queue    string         `json:"queue,omitzero"`
	Errors   bool           `json:"errors,omitzero"`
	Timeout  bool           `json:"timeout,omitzero"`
	Do       []*instruction `json:"do,omitzero"`
	Else     []*instruction `json:"else,omitzero"`

	Names       []string        `json:"names,omitzero"`
	Seconds     float64         `json:"seconds,omitzero"`
	Slow        bool            `json:"slow,omitzero"`
	Unstoppable bool            `json:"unstoppable,omitzero"`
	Key         string          `json:"key,omitzero"`
	Body        string          `json:"body,omitzero"`
	IfExists    client.IfExists `json:"if_exists,omitzero"`

	// These fields say how the service answers. Workers ignore them.
	Fails   int  `json:"fails,omitzero"`    // the first so many requests fail
	GivesUp bool `json:"gives_up,omitzero"` // they fail with GiveUp
	Kills   bool `json:"kills,omitzero"`    // the program's first such request kills the worker
	Late    bool `json:"late,omitzero"`     // the signal comes only when the job waits

	Restarts int     `json:"restarts,omitzero"` // so many turns of the job end with a restart
	Stopper  stopper `json:"stopper,omitzero"`

	place
}

// place is what surrounds an instruction.
type place struct {
	depth      int
	loops      int
	isCaught   bool // the job or an ancestor catches a failure, so the operator never sees it
	isParallel bool

	hasStops, hasMessages bool // the job can get them
}

// program is the instructions of one job and all its descendants.
type program struct {
	seed   uint64
	root   *instruction
	byName map[string]*instruction
}

// find returns the instruction of a step or a job, such as "step4.1" or "17/job1/job5.0".
func (p *program) find(name string) *instruction {
	name, _, _ = strings.Cut(name[strings.LastIndex(name, "/")+1:], ".")
	return p.byName[name]
}

func (p *program) rootName() string { return fmt.Sprint(p.seed, "/", p.root.Name) }

// key returns the deduplication key of the first job.
func (p *program) key() string { return fmt.Sprint("program-", p.seed) }

func (p *program) kills() bool { return p.seed%killPeriod == killPeriod/2 }

var restart = &instruction{Op: "restart", Name: "restart"}

// restartsAfter reports whether the turn of a job with this name ends with a restart.
func (in *instruction) restartsAfter(name string) bool {
	return !strings.HasSuffix(name, strings.Repeat(restartSuffix, in.Restarts))
}

// programQueues are the names of the queues of all programs. The outbox has no worker.
type programQueues struct{ first, second, outbox string }

type generator struct {
	*rand.Rand
	program
	queues programQueues

	hasStoppableMessage bool
}

func generate(seed uint64, queues programQueues) *program {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), queues: queues}
	g.program = program{seed: seed, byName: map[string]*instruction{restart.Name: restart}}
	g.root = g.add("job", place{})
	g.root.Queue = g.queue()
	g.body(g.root, 2+g.IntN(3))
	if g.kills() {
		kill, guard := g.add("step", place{isCaught: true}), g.add("try", place{})
		kill.Kills, kill.Attempts = true, int(seed/killPeriod+1)%3
		undo := g.add("step", place{})
		undo.Kills = true // in case a lost lease uses the attempts before that step has run
		guard.Do, guard.Else = []*instruction{kill}, []*instruction{undo}
		g.root.Do = append(g.root.Do, guard)
	}
	return &g.program
}

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g *generator) pick(words ...string) string { return words[g.IntN(len(words))] }

func (g *generator) queue() string { return g.pick(g.queues.first, g.queues.second) }

func (g *generator) add(op string, at place) *instruction {
	in := &instruction{Op: op, Name: fmt.Sprint(op, len(g.byName)), place: at}
	g.byName[in.Name] = in
	return in
}

func (g *generator) block(at place, length int) (all []*instruction) {
	for range length {
		if in := g.control(at); in != nil {
			all = append(all, in)
			continue
		}
		op := g.pick("step", "step", "step", "step", "wait", "signal", "send")
		if at.depth < 3 && len(g.byName) < 20 && g.oneIn(2) {
			op = g.pick("if", "loop", "try", "try", "parallel", "parallel", "call", "call")
		}
		all = append(all, g.instruction(op, at))
	}
	return all
}

func (g *generator) instruction(op string, at place) *instruction {
	if op == "step" {
		return g.step(at)
	}
	in := g.add(op, at)
	at.depth++
	if at.hasStops && (op == "wait" || op == "signal" || op == "call") {
		// A stop in one branch would hide the failure of another one from the operator.
		in.Unstoppable = g.oneIn(4) || at.isParallel && !at.isCaught
		// A job is dead if it repeats its stopped wait twice.
		in.Unstoppable = in.Unstoppable || at.loops > 1 && op != "call"
	}
	switch op {
	case "signal":
		in.Timeout, in.Late = at.isCaught && g.oneIn(2), g.oneIn(2)
		if g.oneIn(2) {
			in.Names, in.Times = []string{in.Name, in.Name + ".b", in.Name + ".c"}, 1+g.IntN(2)
		}
	case "send":
		g.addSend(in)
	case "if":
		in.Do, in.Else = g.block(at, 1+g.IntN(2)), g.block(at, g.IntN(2))
	case "loop":
		at.loops++
		in.Times, in.Do = 2, g.block(at, 1+g.IntN(2))
	case "try":
		in.Else = append(g.block(at, g.IntN(2)), g.step(at))
		at.isCaught = true
		in.Do = g.block(at, 1+g.IntN(2))
	case "parallel":
		in.Do = g.branches(at)
	case "call":
		in.Queue, in.Errors = g.queue(), g.oneIn(4)
		in.isCaught = in.isCaught || in.Errors
		if g.oneIn(4) {
			in.Seconds = ampleSeconds
		}
		for range 1 + g.IntN(3) {
			in.Do = append(in.Do, g.child(in.Queue, place{depth: at.depth, isCaught: in.isCaught}))
		}
	}
	return in
}

// branches returns lists of steps. Only one can also wait, because a job has one wait at a time.
func (g *generator) branches(at place) (all []*instruction) {
	at.isParallel = true
	for range 2 + g.IntN(2) {
		branch := g.add("branch", at)
		branch.Do = []*instruction{g.step(at)}
		if g.oneIn(4) {
			branch.Do = append(branch.Do, g.step(at))
		}
		all = append(all, branch)
	}
	if g.oneIn(3) {
		branch, waits := all[g.IntN(len(all))], g.instruction(g.pick("wait", "signal", "call"), at)
		branch.Do = append(branch.Do[:g.IntN(2)], waits)
	}
	return all
}

func (g *generator) child(queue string, at place) *instruction {
	in := g.add("job", at)
	in.Queue = queue
	if g.oneIn(8) { // it dies before it has a record
		in.Fails, in.GivesUp = 1, true
		if at.isCaught {
			in.Fails = always
		}
	}
	g.body(in, 1+g.IntN(2))
	return in
}

func (g *generator) step(at place) *instruction {
	in := g.add("step", at)
	if g.oneIn(2) {
		in.Attempts = 1 + g.IntN(3)
	}
	if g.oneIn(4) || (at.isCaught || at.isParallel) && g.oneIn(3) {
		in.Fails, in.GivesUp = 1+g.IntN(2), g.oneIn(4)
	}
	if g.oneIn(4) {
		g.addSend(in)
	}
	if g.oneIn(8) {
		in.Seconds, in.Slow, in.GivesUp = shortStepSeconds, true, false
	} else if g.oneIn(8) {
		in.Seconds = ampleSeconds
	}
	if at.isCaught && in.Fails >= in.triesPerFailure() {
		in.Fails = always // so a kill cannot turn the failure into a success
	}
	return in
}

// triesPerFailure returns the number of failed tries after which a step has failed for good.
func (in *instruction) triesPerFailure() int {
	switch {
	case in.GivesUp:
		return 1
	case in.Attempts > 0:
		return in.Attempts
	}
	return always
}
