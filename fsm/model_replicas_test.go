package fsm

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
	_ "github.com/fastqueue/fastqueue/internal/fixedseed"
)

var modelSeeds = flag.Int("model-seeds", 0, "how many seeds each test against the model tries")

func checkModelSeeds(t *testing.T, round func(*rapid.T)) {
	seed := flag.Lookup("rapid.seed").Value.(flag.Getter).Get().(uint64)
	for range max(1, *modelSeeds) {
		rapid.Check(t, round)
		if seed != 0 { // otherwise each call draws one
			seed += 1 << 32
			setFlag(t, "rapid.seed", seed)
		}
	}
}

// fewerChecks replaces the default of 100 rounds, which takes too long for every run.
func fewerChecks(t *testing.T, n uint64) {
	if testing.Short() { // rapid then runs a fifth of the rounds, which must not be none
		n = max(n, 5)
	}
	if checks := flag.Lookup("rapid.checks"); checks.Value.String() == checks.DefValue {
		setFlag(t, "rapid.checks", n)
	}
}

// setFlag changes a flag until the end of the test.
func setFlag(t *testing.T, name string, value uint64) {
	before := flag.Lookup(name).Value.String()
	t.Cleanup(func() { _ = flag.Set(name, before) })
	if err := flag.Set(name, fmt.Sprint(value)); err != nil {
		t.Fatal(err)
	}
}

// logActions returns the actions that add entries to the log.
func (c *comparison) logActions() map[string]func(*rapid.T) {
	return map[string]func(*rapid.T){
		"append":       c.append,
		"append more":  c.append,
		"fail jobs":    c.failJobs,
		"finish jobs":  c.finishJobs,
		"name jobs":    c.nameJobs,
		"claims":       c.claimKeys,
		"flows":        c.runFlows,
		"flows 2":      c.runFlows,
		"flows 3":      c.runFlows,
		"flows 4":      c.runFlows,
		"calls":        c.retryCalls,
		"calls 2":      c.retryCalls,
		"sagas":        c.runSagas,
		"clean-up":     c.loseCleanUp,
		"doubt":        c.commitInDoubt,
		"resends":      c.resendOrders,
		"prompt stops": c.stopCalls,
		"poison":       c.expireLeases,
		"cron":         c.blockSchedule,
		"customers":    c.scheduleCustomers,
		"late retry":   c.failCleanUp,
		"repairs":      c.repairJobs,
		"repairs 2":    c.repairJobs,
		"explain":      c.askWhy,
		"explain 2":    c.askWhy,
		"mistakes":     c.makeMistakes,
		"replacement":  c.signalReplacement,
		"publish":      c.publishJobs,
		"limit rates":  c.limitRates,
		"limiters":     c.shareLimits,
		"limiters 2":   c.shareLimits,
		"crowd sets":   c.crowdSets,
		"crowd timers": c.crowdTimers,
		"labels":       c.relabel,
		"quotas":       c.reachQuotas,
		"pause":        c.pause,
		"jobs pause":   c.pauseByJobs,
		"stream":       c.stream,
		"tick":         c.catchUp,
	}
}

func modelRound(t *rapid.T) {
	witnessRound(t)
	one(t, "other witness", []func(*rapid.T){
		callRound, boundChildrenRound, continuationsRound, sharedLettersRound, foreignStepsRound,
		stepSendsRound, sentSignalsRound, stopRound, drainRound, sagaRound, ordersRound, limiterRound,
	})(t)
	c := newComparison(t, 3)
	actions := c.logActions()
	maps.Copy(actions, map[string]func(*rapid.T){
		"apply":        c.apply,
		"apply more":   c.apply,
		"reopen":       c.reopen,
		"crash":        c.crash,
		"persist":      c.persist,
		"install":      c.install,
		"drop windows": c.dropWindows,
	})
	t.Repeat(actions)
	for i := range c.replicas {
		c.settle(t, i)
	}
	c.wantSameUnmerged(t)
}

// comparison contains a log, the results of the model, and the replicas that apply the log.
type comparison struct {
	speaker  *speaker
	model    *model
	logs     []*raft.Log            // index 1 is the first
	want     [][]*fsmpb.Result      // of each
	hashes   map[uint64]uint64      // by index, from the first replica that stopped there
	timers   map[uint64][]store.Due // by index, from the model
	spent    map[uint64]spent       // likewise
	replicas []*modelReplica
	unmerged []unmergedEntry
}

// spent is what an entry has used of its budgets. Its results show a wrong amount only if a later command just fits.
type spent struct{ movedBytes, copiedBytes, sets int }

type unmergedEntry struct {
	now      int64
	commands []unmerged
}

type modelReplica struct {
	*FSM
	fs      *vfs.MemFS
	durable uint64 // no crash may lose entries up to this index
}

func newComparison(t *rapid.T, replicas int) *comparison {
	return newComparisonAt(t, replicas, drawBudgets(t), uint32(MaxLevel-draw(t, "levels behind", 0, MaxLevel-MinLevel)))
}

func newComparisonAt(t *rapid.T, replicas int, b budgets, level uint32) *comparison {
	m := newModel(b)
	c := &comparison{speaker: newSpeaker(m), model: m, hashes: map[uint64]uint64{}, timers: map[uint64][]store.Due{}, spent: map[uint64]spent{}}
	c.add(c.speaker.now, []*fsmpb.Command{{Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{
		Cluster: &fsmpb.Cluster{Level: level, Id: "c"},
		Keys:    &fsmpb.Keys{SigningKeys: []*fsmpb.SigningKey{{Id: "k"}}}, AdminName: "admin", Member: modelMember("n"),
	}}}})
	c.speaker.fifo = one(t, "fifo", []uint32{0, 0, 1})
	for range replicas {
		r := &modelReplica{fs: vfs.NewCrashableMem()}
		c.replicas = append(c.replicas, r)
		r.FSM = mustOpen(t, drawOptions(t, r.fs, c.model.budget))
	}
	t.Cleanup(func() {
		for _, r := range c.replicas {
			if err := r.Close(); err != nil {
				t.Error(err)
			}
		}
	})
	return c
}

func (c *comparison) any(t *rapid.T) *modelReplica {
	return c.replicas[draw(t, "replica", 0, len(c.replicas)-1)]
}

// append adds entries to the log.
func (c *comparison) append(t *rapid.T) {
	for range draw(t, "entries", 1, 10) {
		if draw(t, "kind", 0, 29) == 0 {
			c.logs = append(c.logs, &raft.Log{
				Index: uint64(len(c.logs) + 1), Term: 1, Type: raft.LogConfiguration,
				Data: raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(fmt.Sprint(len(c.logs)))}}}),
			})
			c.want = append(c.want, nil)
			continue
		}
		now := c.speaker.time(t)
		var commands []*fsmpb.Command
		for range draw(t, "commands", 1, 5) {
			commands = append(commands, c.speaker.command(t))
		}
		c.add(now, commands)
	}
}

func (c *comparison) add(now int64, commands []*fsmpb.Command) {
	e := &fsmpb.Entry{NowMs: now}
	for _, command := range commands {
		e.Commands = append(e.Commands, encode(command))
	}
	c.logs = append(c.logs, &raft.Log{Index: uint64(len(c.logs) + 1), Term: 1, Type: raft.LogCommand, Data: encode(e)})
	results := c.model.entry(now, commands)
	for _, r := range results {
		c.speaker.learn(r)
	}
	if len(c.replicas) == 0 {
		c.model.countPairs()
	}
	c.want = append(c.want, results)
	c.timers[uint64(len(c.logs))] = slices.Collect(maps.Keys(c.model.due))
	c.spent[uint64(len(c.logs))] = spent{c.model.moved, c.model.copied, min(c.model.ended, c.model.budget.setsPerEntry)}
	c.unmerged = append(c.unmerged, unmergedEntry{now, c.model.unmerged})
}

// apply applies a group of entries to a replica, which may already have the first of them.
func (c *comparison) apply(t *rapid.T) {
	r := c.any(t)
	applied := int(r.Applied())
	from := max(0, applied-draw(t, "again", 0, 2))
	c.hand(t, r, from, min(len(c.logs), applied+draw(t, "group", 1, 12)))
}

// applyAndForget overwrites the entries after it applies them, because a replica must not keep
// their memory.
func applyAndForget(f *FSM, logs []*raft.Log) []any {
	own := make([]*raft.Log, len(logs))
	for i, l := range logs {
		own[i] = &raft.Log{Index: l.Index, Term: l.Term, Type: l.Type, Data: bytes.Clone(l.Data)}
	}
	results := f.ApplyBatch(own)
	for _, l := range own {
		for i := range l.Data {
			l.Data[i] = '~'
		}
	}
	return results
}

// handEach applies the rest of the log one entry at a time.
func (c *comparison) handEach(t *rapid.T, r *modelReplica) {
	for from := int(r.Applied()); from < len(c.logs); from++ {
		c.hand(t, r, from, from+1)
	}
}

func (c *comparison) hand(t *rapid.T, r *modelReplica, from, to int) {
	if from == to {
		return
	}
	applied := int(r.Applied())
	if from == applied {
		c.wantTrueReasons(t, r.FSM, from)
	}
	for i, got := range applyAndForget(r.FSM, c.logs[from:to]) {
		var want []*fsmpb.Result
		if from+i >= applied {
			want = c.want[from+i]
		}
		results, _ := got.([]*fsmpb.Result)
		if len(results) != len(want) {
			t.Fatalf("entry %d has %d results, the model gives %d", from+i+1, len(results), len(want))
		}
		for j := range want {
			if got := withPublicErrors(results[j]); !proto.Equal(got, want[j]) {
				command := decoded(t, decoded(t, c.logs[from+i].Data, &fsmpb.Entry{}).Commands[j], &fsmpb.Command{})
				t.Fatalf("entry %d, command %d: the result is\n%v\nand the model gives\n%v\nfor %.2000v", from+i+1, j+1, results[j], want[j], command)
			}
		}
	}
	got := spent{r.state.moved, r.state.copied, r.state.sets.sent}
	if want, known := c.spent[uint64(to)]; known && to > applied && got != want {
		t.Fatalf("entry %d has spent %+v, and %+v in the model, with the results %.2000v", to, got, want, fmt.Sprint(c.want[to-1]))
	}
	hash, known := c.hashes[r.Applied()]
	if known && hash != r.state.hash {
		t.Fatalf("after entry %d the hash is %x, another replica had %x", r.Applied(), r.state.hash, hash)
	}
	c.hashes[r.Applied()] = r.state.hash
	c.wantTimers(t, r)
	counted := 0
	for _, q := range r.state.byID {
		counted += q.windowItems()
	}
	if counted != r.state.windowItems {
		t.Fatalf("after entry %d the windows have memory for %d items, %d are counted", r.Applied(), counted, r.state.windowItems)
	}
}

// withPublicErrors reduces errors to the codes that clients see. The model has no others. It also removes the audit record, which
// wantState compares.
func withPublicErrors(r *fsmpb.Result) *fsmpb.Result {
	r = proto.CloneOf(r)
	r.Audit = nil
	if q := r.GetQueue(); q != nil {
		q.Topics = unlessEmpty(q.Topics)
	}
	if schedule := r.GetSchedule(); schedule != nil {
		schedule.Error, _, _ = strings.Cut(schedule.Error, ".")
	}
	all := append([]*fsmpb.Error{r.Error, r.GetSend().GetError(), r.GetSet().GetError()}, r.GetReceive().GetDeleteErrors()...)
	all = append(append(all, r.GetDelete().GetErrors()...), r.GetChangeVisibility().GetErrors()...)
	for _, m := range r.GetReturn().GetMessages() {
		all = append(all, m.Error)
	}
	for _, e := range r.GetSend().GetExceptions() {
		all = append(all, e.Error)
	}
	for _, o := range r.GetMerged().GetResults() {
		all = append(all, o.Error)
	}
	if task := r.GetTask(); task != nil { // the model counts rates in another way
		task.Recent, task.Second, task.InSecond = nil, 0, 0
		all = append(all, task.Error, task.CannotMoveSteps)
	}
	for _, e := range all {
		if e != nil {
			e.Code, _, _ = strings.Cut(e.Code, ".")
			e.Count, e.Limit, e.Queue, e.Holder, e.Quota = 0, 0, "", 0, ""
		}
	}
	return r
}

func (c *comparison) reopen(t *rapid.T) { c.restart(t, c.any(t)) }

func (c *comparison) restart(t *rapid.T, r *modelReplica) {
	options := drawOptions(t, r.fs, c.model.budget)
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	r.durable = r.Applied()
	r.FSM = mustOpen(t, options)
	c.wantApplied(t, r)
}

// wantApplied checks the applied index of a replica after a start.
func (c *comparison) wantApplied(t *rapid.T, r *modelReplica) {
	if hash, known := c.hashes[r.Applied()]; r.Applied() < r.durable || known && hash != r.state.hash {
		t.Fatalf("opened at entry %d with hash %x; entry %d was durable, and another replica had hash %x", r.Applied(), r.state.hash, r.durable, hash)
	}
}

// crash restarts the replica with the data that survives a power loss.
func (c *comparison) crash(t *rapid.T) {
	r := c.any(t)
	rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "torn"), 0))
	clone := r.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: draw(t, "kept", 0, 100), RNG: rng})
	options := drawOptions(t, clone, c.model.budget)
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	r.fs, r.FSM = clone, mustOpen(t, options)
	c.wantApplied(t, r)
}

// persist takes a snapshot as Raft does.
func (c *comparison) persist(t *rapid.T) {
	r := c.any(t)
	p := r.Position()
	snapshot, err := r.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Release()
	sink, err := r.Snapshots().Create(raft.SnapshotVersionMax, p.Index, p.Term, p.Configuration, p.ConfigurationIndex, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := snapshot.Persist(sink); err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
	r.durable = p.Index
}

// install installs a newer snapshot of one replica on another.
func (c *comparison) install(t *rapid.T) {
	from, to := c.any(t), c.any(t)
	if from.Applied() <= to.Applied() {
		return
	}
	install(t, from.FSM, to.FSM)
	if to.Applied() != from.Applied() {
		t.Fatalf("after an install of entry %d the replica is at %d", from.Applied(), to.Applied())
	}
	to.durable = to.Applied()
	c.wantApplied(t, to)
}

// replace gives a replica an empty disk and installs its snapshot there.
func (c *comparison) replace(t *rapid.T, r *modelReplica) {
	fs, old := vfs.NewCrashableMem(), r.FSM
	*r = modelReplica{FSM: mustOpen(t, drawOptions(t, fs, c.model.budget)), fs: fs, durable: old.Applied()}
	defer old.Close()
	install(t, old, r.FSM)
	c.wantApplied(t, r)
}

func (c *comparison) dropWindows(t *rapid.T) {
	s := c.any(t).state
	s.dropWindows()
	s.due.drop(store.Due{})
}

// check compares one replica with the model, unless the round only counts features.
func (c *comparison) check(t *rapid.T) {
	if len(c.replicas) > 0 {
		c.compare(t, c.any(t))
	}
}

// compare applies the rest of the log to a replica in batches of random lengths, and checks its whole state. On the way, the replica may
// restart or continue from its own snapshot. Then it has nothing in memory that is not stored.
func (c *comparison) compare(t *rapid.T, r *modelReplica) {
	rng, longest := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "borders"), 0)), size(t, "longest batch", 1_000)
	applyTo := func(end int) {
		for from := int(r.Applied()); from < end; from = int(r.Applied()) {
			c.hand(t, r, from, min(end, from+1+rng.IntN(longest)))
		}
	}
	if event := one(t, "on the way", []string{"", "restart", "snapshot"}); event != "" && int(r.Applied()) < len(c.logs) {
		applyTo(len(c.logs) - rng.IntN(len(c.logs)-int(r.Applied())))
		if event == "restart" {
			c.restart(t, r)
		} else {
			c.replace(t, r)
		}
	}
	applyTo(len(c.logs))
	checkState(t, r.FSM)
	c.model.wantState(t, r.FSM)
	c.model.wantJobs(t, r.FSM)
	c.model.wantSets(t, r.FSM)
	c.model.wantLabels(t, r.FSM)
}

// settle ends the round of a replica. It also compares what queries find, and its records with those of the first replica.
func (c *comparison) settle(t *rapid.T, i int) {
	r := c.replicas[i]
	c.compare(t, r)
	c.model.wantPeek(t, r.FSM)
	c.model.wantLeases(t, r.FSM, c.speaker.receipts)
	c.model.wantTasks(t, r.FSM)
	c.model.wantPlan(t, r.FSM)
	c.model.wantFirings(t, r.FSM)
	if got, want := contents(r.FSM), contents(c.replicas[0].FSM); got != want {
		t.Fatalf("replicas %d and 0 differ: %s", i, firstDifference(got, want))
	}
}
