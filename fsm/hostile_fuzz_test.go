package fsm

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

// settled returns a log that creates users, logins, API keys and the queue q0 with messages in
// every state. It also returns the generator, which knows the receipts.
func settled(t testing.TB) (logs []*raft.Log, g *generator) {
	t.Helper()
	g = newGenerator(7)
	f := openTestFSM(t, vfs.NewMem(), 512)
	apply := func(entry []byte) {
		l := &raft.Log{Index: uint64(len(logs) + 1), Term: 1, Type: raft.LogCommand, Data: entry}
		g.learn(f.Apply(l).([]*fsmpb.Result))
		logs = append(logs, l)
	}
	for range 30 {
		apply(g.entry())
	}
	admin := &fsmpb.Principal{User: 1, Version: 1}
	m := &fsmpb.NewMessage{Content: []byte("content")}
	e := &fsmpb.Entry{NowMs: g.now}
	for _, c := range []*fsmpb.Command{
		{Op: &fsmpb.Command_Login{Login: &fsmpb.Login{User: admin}}},
		{Principal: admin, Op: &fsmpb.Command_CreateApiKey{CreateApiKey: &fsmpb.CreateAPIKey{Name: "key", Hash: hashOf("key"), Can: []*fsmpb.Right{{Verb: fsmpb.Verb_MANAGE, Pattern: rights.AnyQueue}}}}},
		{Principal: admin, Op: &fsmpb.Command_DeleteQueue{DeleteQueue: &fsmpb.DeleteQueue{Name: "q0"}}}, // it can have any settings
		{Principal: admin, Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{
			Name: "q0", Settings: &fsmpb.QueueSettings{MaxLength: 200, VisibilityTimeoutS: 600, RetentionS: 1_800}}}},
		{Principal: admin, Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{
			Queue: "q0", Messages: []*fsmpb.NewMessage{m, m, m, m, {Content: []byte("late"), DelayS: new(uint32(900))}}}}},
		{Principal: admin, Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: &fsmpb.ReceiveMessage{Queue: "q0", Max: 2}}},
	} {
		e.Commands = append(e.Commands, encode(c))
	}
	apply(encode(e))
	if q := f.state.queues["q0"]; q == nil || q.Rec.Ready < 2 || q.Rec.Leased < 2 || q.Rec.Delayed < 1 || len(g.receipts) == 0 {
		t.Fatalf("q0 is %v", q)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	return logs, g
}

// hostileCommands are well-formed commands that no handler creates but another member could send.
func hostileCommands() (commands [][]byte) {
	admin := &fsmpb.Principal{User: 1, Version: 1}
	for _, c := range []*fsmpb.Command{
		{Principal: admin, Op: &fsmpb.Command_ChangeVisibility{ChangeVisibility: &fsmpb.ChangeVisibility{Queue: "q0", Changes: []*fsmpb.VisibilityChange{{}}}}},
		pauseCluster(admin, true),
		{Principal: admin, Op: &fsmpb.Command_PutJoinKey{PutJoinKey: &fsmpb.PutJoinKey{}}},
		{Principal: admin, Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{}}},
		{Principal: admin, Op: &fsmpb.Command_CreateApiKey{CreateApiKey: &fsmpb.CreateAPIKey{ExpiresInDays: 1<<32 - 1}}},
		{Principal: admin, Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{Queue: "q0", Messages: []*fsmpb.NewMessage{{DelayS: new(uint32(1<<32 - 1))}}}}},
		{Principal: admin, Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: &fsmpb.ReceiveMessage{
			Queue: "q0", Max: 1<<32 - 1, VisibilityTimeoutS: new(uint32(1<<32 - 1)), Delete: []*fsmpb.Receipt{{}}}}},
		{Principal: &fsmpb.Principal{ApiKey: []byte{}}, Op: &fsmpb.Command_RecordKeyUse{}},
		{Op: &fsmpb.Command_Login{Login: &fsmpb.Login{}}},
		{Op: &fsmpb.Command_ChangePassword{ChangePassword: &fsmpb.ChangePassword{}}},
		{Op: &fsmpb.Command_DeleteUser{DeleteUser: &fsmpb.DeleteUser{}}},
		{Op: &fsmpb.Command_PutMember{PutMember: &fsmpb.PutMember{}}},
		{Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{}}},
		{Op: &fsmpb.Command_RegisterUser{RegisterUser: &fsmpb.RegisterUser{}}},
		{Principal: admin, Op: &fsmpb.Command_ReturnMessage{ReturnMessage: &fsmpb.ReturnMessage{Queue: "q0", Returns: []*fsmpb.MessageReturn{
			{Dead: true}, {Receipt: &fsmpb.Receipt{}, DelayS: new(uint32(1<<32 - 1))}}}}},
		{Principal: admin, Op: &fsmpb.Command_CreateSchedule{CreateSchedule: &fsmpb.CreateSchedule{Schedule: &fsmpb.Schedule{Name: "s", Queue: "q0"}}}},
		{Principal: admin, Op: &fsmpb.Command_FireSchedule{FireSchedule: &fsmpb.FireSchedule{Name: "s"}}},
		{Principal: admin, Op: &fsmpb.Command_UpdateSchedule{UpdateSchedule: &fsmpb.UpdateSchedule{}}},
		{Principal: admin, Op: putCustomerSchedule("q0", &fsmpb.Schedule{Name: "ada", Message: &fsmpb.NewMessage{}, NextMs: 1 << 50}).Op},
		{Principal: admin, Op: deleteCustomerSchedules("q0", "", "ada", "").Op},
		fireCustomerSchedules(&fsmpb.Firing{Queue: 2, Ids: []string{"ada"}, DueMs: 1, PlannedMs: 1}, &fsmpb.Firing{}),
		{Principal: admin, Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{
			Queue: "q0", Receipts: []*fsmpb.Receipt{{Number: 1}}, Send: []*fsmpb.QueuedMessage{{Queue: "q0"}}}}},
		{Principal: admin, Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: "odd", Settings: &fsmpb.QueueSettings{
			MaxAttempts: 1<<32 - 1, RetryDelayS: 1<<32 - 1, MaxRetryDelayS: 1<<32 - 1, MaxLeased: 1<<64 - 1, MaxPerSecond: 1<<32 - 1,
			RetentionS: 1<<32 - 1, DelayS: 1<<32 - 2, MaxMessageBytes: 1, Paused: 7, Tags: []*fsmpb.Tag{{}, {}}}}}},
		{Principal: admin, Op: &fsmpb.Command_UpdateQueue{UpdateQueue: &fsmpb.UpdateQueue{Name: "q0", RetentionS: new(uint32(1)),
			MaxPerSecond: new(uint32(1)), MaxLeased: new(uint64(0)), MaxLength: new(uint64(0)), MaxMessageBytes: new(uint32(0)),
			Tags: []*fsmpb.Tag{{}}, RemoveTags: []string{"", ""}, SqsAttributes: []*fsmpb.Tag{{}}}}},
		{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: &fsmpb.ReturnMessage{Returns: []*fsmpb.MessageReturn{{}, {Receipt: &fsmpb.Receipt{}}}}}},
		{Principal: admin, Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: "keys", Settings: &fsmpb.QueueSettings{
			MaxLength: 3, Fifo: 1, DeduplicateContent: 1, DeduplicatePerGroup: 1, DeduplicationWindowS: 1<<32 - 1}}}},
		{Principal: admin, Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{Queue: "keys", Messages: []*fsmpb.NewMessage{
			{Content: []byte{0xff}}, {Content: []byte{0xff}}, {Key: "a\x00b", Group: "g"}, {Key: "b", Group: "g\x00a"}}}}},
		{Principal: admin, Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{Queue: "keys", Receipts: []*fsmpb.Receipt{
			{Key: "b"}, {Key: "b", Group: "g\x00a"}, {Key: "b", Group: "g", Number: 1}}}}},
		{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: &fsmpb.ReturnMessage{Returns: []*fsmpb.MessageReturn{{Receipt: &fsmpb.Receipt{Key: "b", Queue: 1}}}}}},
		{Principal: admin, Op: &fsmpb.Command_Merged{Merged: &fsmpb.Merged{Parts: []*fsmpb.Part{{}, {Queue: "q0", Operations: []*fsmpb.Operation{
			{}, {Send: &fsmpb.NewMessage{}, Delete: &fsmpb.Receipt{}}, {Return: &fsmpb.MessageReturn{}}, {Change: &fsmpb.VisibilityChange{Renewal: true}},
			{Delete: &fsmpb.Receipt{}, FollowUps: []*fsmpb.QueuedMessage{{}}, IdempotencyKey: &fsmpb.IdempotencyKey{}}}}}}}},
		{Principal: admin, Op: &fsmpb.Command_SendMessage{SendMessage: OmitContents(send("q0", 3).GetSendMessage())}},
		{Principal: admin, Op: &fsmpb.Command_MergedSends{MergedSends: &fsmpb.Merged{Parts: []*fsmpb.Part{
			{Session: "s", LowestOpen: 1<<64 - 1, Operations: []*fsmpb.Operation{{Number: 1<<64 - 1, TimeMs: 1<<63 - 1}, {Number: 1<<64 - 1, TimeMs: -1 << 63}, {}}}}}}},
		{Principal: admin, Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: &fsmpb.ReceiveMessage{
			Queue: "q0", Max: 9, VisibilityTimeoutS: new(uint32), AttemptId: "a", Pushed: true}}},
		{Principal: admin, Op: &fsmpb.Command_UpdateQueue{UpdateQueue: &fsmpb.UpdateQueue{Name: "q0", MaxLength: new(uint64(200)),
			KeepFinishedS: new(uint32(1<<32 - 1)), MaxFinished: new(uint64(1<<64 - 1))}}},
		{Principal: admin, Op: &fsmpb.Command_CreateSet{CreateSet: &fsmpb.CreateSet{Queue: "q0"}}},
		{Principal: admin, Op: &fsmpb.Command_CreateSet{CreateSet: &fsmpb.CreateSet{Name: "\x00\"", Queue: "q0", Message: &fsmpb.NewMessage{
			Content: []byte{0xff}, Key: "k", Set: "\x00\""}}}},
		{Principal: admin, Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{Queue: "q0", Messages: []*fsmpb.NewMessage{
			{KeepS: new(uint32(1<<32 - 1))}, {Set: "\x00\"", Key: "k"}, {Set: "missing"}}}}},
		{Principal: admin, Op: &fsmpb.Command_SealSet{SealSet: &fsmpb.SealSet{Name: "\x00\""}}},
		{Principal: admin, Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{
			Queue: "q0", Receipts: []*fsmpb.Receipt{{Key: "k"}}, Results: []string{"more", "results"}}}},
		{Principal: admin, Op: &fsmpb.Command_CreateTask{CreateTask: &fsmpb.CreateTask{Queue: "q0", Filter: &fsmpb.MessageFilter{State: jobstate.Moved.Enum(), OpenIn: 1}}}},
		{Principal: admin, Op: &fsmpb.Command_DeleteSet{DeleteSet: &fsmpb.DeleteSet{Cancel: true}}},
		{Op: &fsmpb.Command_SealSet{SealSet: &fsmpb.SealSet{}}},
		{Op: &fsmpb.Command_TrimFinished{TrimFinished: &fsmpb.TrimFinished{Percent: 1<<32 - 1}}},
		{Principal: admin, Op: &fsmpb.Command_SignalMessage{SignalMessage: &fsmpb.SignalMessage{Queue: "q0", Name: "a"}}},
		{Principal: admin, Op: &fsmpb.Command_SignalMessage{SignalMessage: &fsmpb.SignalMessage{
			Queue: "q0", Job: &fsmpb.Receipt{Key: "k", Ended: true}, Name: "\x00", IdempotencyKey: &fsmpb.IdempotencyKey{}}}},
		{Principal: admin, Op: &fsmpb.Command_Merged{Merged: &fsmpb.Merged{Parts: []*fsmpb.Part{{Queue: "q0", Operations: []*fsmpb.Operation{
			{Signal: &fsmpb.SignalMessage{}}, {Signal: &fsmpb.SignalMessage{Job: &fsmpb.Receipt{Number: 1<<64 - 1}, Name: "a"}}}}}}}},
	} {
		commands = append(commands, encode(c))
	}
	return append(commands, undecodableCommands()...)
}

// hostileTopics returns an entry with topics and subscribers that no handler creates. r belongs to a leased job of q0.
func hostileTopics(r *fsmpb.Receipt) []byte {
	create := func(name string, s *fsmpb.QueueSettings) *fsmpb.Command {
		return &fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: name, Settings: s}}}
	}
	const most = 1<<32 - 1
	e := &fsmpb.Entry{NowMs: 100}
	for _, c := range []*fsmpb.Command{
		create("", &fsmpb.QueueSettings{Topic: 7, DeduplicationWindowS: most}),
		create("t", &fsmpb.QueueSettings{Topic: 1, DeduplicationWindowS: 1}),
		create("own", &fsmpb.QueueSettings{Topics: []string{"own"}}),
		create("idle", &fsmpb.QueueSettings{Topics: []string{"t", "", "t"}, DeleteWhenIdleS: most}),
		updateQueue(&fsmpb.UpdateQueue{Name: "q0", Topics: &fsmpb.TopicList{Names: []string{"t", "t", ""}}}),
		updateQueue(&fsmpb.UpdateQueue{Name: "t", Topics: &fsmpb.TopicList{Names: []string{"t"}}}),
		sendAll("t", &fsmpb.NewMessage{}, &fsmpb.NewMessage{Key: "\x00", Content: []byte{0xff}}, &fsmpb.NewMessage{DelayS: new(uint32(most))}),
		{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{Queue: "q0", Receipts: []*fsmpb.Receipt{r}, Send: []*fsmpb.QueuedMessage{
			{Queue: "t", Message: &fsmpb.NewMessage{Key: "k"}}, {Message: &fsmpb.NewMessage{}}}}}},
		updateQueue(&fsmpb.UpdateQueue{Name: "t", RemoveSubscribers: []string{"q0", "t", "", "q0"}}),
		deleteQueue(""), deleteQueue("t"), deleteIdleQueue(0), deleteIdleQueue(r.Queue),
	} {
		c.Principal = &fsmpb.Principal{User: 1, Version: 1}
		e.Commands = append(e.Commands, encode(c))
	}
	return encode(e)
}

// hostileSteps returns entries with steps and waits that no handler creates, for a leased job of q0.
func hostileSteps(r *fsmpb.Receipt) (entries [][]byte) {
	call, most := fsmpb.StepKind_CALL, new(uint32(1<<32-1))
	for _, wait := range []*fsmpb.MessageReturn{
		{Wait: &fsmpb.Wait{}},
		{Wait: &fsmpb.Wait{Kind: 99, Name: "a"}, DelayS: most},
		{Wait: &fsmpb.Wait{Kind: fsmpb.StepKind_SIGNAL, Name: "\x00"}, DelayS: most, FailedStep: "a"},
		{Wait: &fsmpb.Wait{Kind: call, Name: "b", Children: []*fsmpb.NewMessage{{}}}},
		{Wait: &fsmpb.Wait{Kind: call, Name: "b", Queue: "q0", Children: []*fsmpb.NewMessage{{}, {KeepS: most, Set: "missing"}}}},
		{Dead: true, FailedStep: "a"},
		{Dead: true, FailedStep: "a", FailedSignal: 1 << 16},
	} {
		wait.Receipt = r
		odd := &fsmpb.Step{Kind: call, Name: "a", Error: "failed", VoidMs: -1, Children: []uint64{0}}
		e := &fsmpb.Entry{NowMs: 100}
		for _, c := range []*fsmpb.Command{
			{Op: &fsmpb.Command_ChangeVisibility{ChangeVisibility: &fsmpb.ChangeVisibility{Queue: "q0", Changes: []*fsmpb.VisibilityChange{
				{Receipt: r, Step: &fsmpb.Step{}}, {Receipt: r, Step: odd, Renewal: true}}}}},
			{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: &fsmpb.ReturnMessage{Queue: "q0", Returns: []*fsmpb.MessageReturn{
				wait, {Receipt: &fsmpb.Receipt{Number: r.Number}, Dead: true, Queue: "q0", DelayS: most}}}}},
		} {
			c.Principal = &fsmpb.Principal{User: 1, Version: 1}
			e.Commands = append(e.Commands, encode(c))
		}
		entries = append(entries, encode(e))
	}
	return entries
}

// hostileControls returns entries with sends in steps, stops, restarts and notices that no handler
// creates, for a leased job of q0.
func hostileControls(r *fsmpb.Receipt) (entries [][]byte) {
	id, key := &fsmpb.Receipt{Number: r.Number}, &fsmpb.Receipt{Key: "k"}
	odd := func(how fsmpb.IfExists) *fsmpb.NewMessage {
		return &fsmpb.NewMessage{Content: []byte{0xff}, Key: "k", IfExists: how, NeedsLevel_4: true}
	}
	signal := &fsmpb.QueuedMessage{Queue: "q0", Message: odd(sendAsSignal)}
	save := func(step *fsmpb.Step, jobs ...*fsmpb.QueuedMessage) *fsmpb.Command {
		return mergedAlone("q0", &fsmpb.Operation{Change: &fsmpb.VisibilityChange{Receipt: r, Step: step, Send: jobs}})
	}
	wait := func(w *fsmpb.Wait) *fsmpb.Command {
		return returnJobs("q0", &fsmpb.MessageReturn{Receipt: r, Wait: w, DelayS: new(uint32(1<<32 - 1))})
	}
	restart := &fsmpb.Restart{Send: []*fsmpb.QueuedMessage{signal}, UnreadSignals: []uint32{0, 1<<32 - 1}}
	kill, stop := returnJobs("q0", &fsmpb.MessageReturn{Receipt: key, Dead: true}), stopByID("q0", r.Number)
	for _, commands := range [][]*fsmpb.Command{
		{save(nil, signal), save(&fsmpb.Step{Name: "a"}, &fsmpb.QueuedMessage{Queue: "q0"})},
		{save(&fsmpb.Step{Name: "a", Kind: stopEntry, Sent: 9}, signal, signal)},
		{wait(&fsmpb.Wait{Kind: signalEntry, Name: "a", OtherNames: []string{"a", "\x00", "a"}}), stop},
		{wait(&fsmpb.Wait{Kind: stopEntry, Name: "a", Stoppable: true})},
		{wait(&fsmpb.Wait{Kind: callEntry, Name: "a", Queue: "q0", Children: []*fsmpb.NewMessage{{}}, HasTimeout: true}), stop},
		{mergedAlone("q0", &fsmpb.Operation{Signal: &fsmpb.SignalMessage{Stop: true}}), stopByID("q0", 1<<64-1)},
		{stop, returnJobs("q0", &fsmpb.MessageReturn{Receipt: r, Restart: restart, Dead: true, Wait: &fsmpb.Wait{}})},
		{returnJobs("q0", &fsmpb.MessageReturn{Receipt: id, Restart: restart}, &fsmpb.MessageReturn{Stopped: true})},
		{returnJobs("q0", &fsmpb.MessageReturn{Receipt: r, Stopped: true, Restart: restart, Queue: "q0"})},
		{sendAll("q0", odd(sendOnce), odd(sendAsSignal), odd(99), odd(-1)), kill},
		{updateQueue(&fsmpb.UpdateQueue{Name: "q0", OnDead: new("\x00")}), sendAll("q0", odd(sendOnce)), kill},
	} {
		e := &fsmpb.Entry{NowMs: 100}
		for _, c := range commands {
			c.Principal = &fsmpb.Principal{User: 1, Version: 1}
			e.Commands = append(e.Commands, encode(c))
		}
		entries = append(entries, encode(e))
	}
	return entries
}

// hostileRollbacks returns entries with compensations, commits and repairs that no handler creates,
// for a leased job of q0.
func hostileRollbacks(r *fsmpb.Receipt) (entries [][]byte) {
	id, most := &fsmpb.Receipt{Number: r.Number}, new(uint32(1<<32-1))
	hold := func(name, to string, n *fsmpb.NewMessage) *fsmpb.Command {
		return tryWith("q0", r, name, &fsmpb.RollbackOptions{OnRollback: &fsmpb.QueuedMessage{Queue: to, Message: n}})
	}
	mark := &fsmpb.RollbackOptions{Commit: true}
	wait := func(kind fsmpb.StepKind, children ...*fsmpb.NewMessage) *fsmpb.Command {
		w := &fsmpb.Wait{Kind: kind, Name: "a", Queue: "new", Children: children, Rollback: mark}
		return returnJobs("q0", &fsmpb.MessageReturn{Receipt: r, Wait: w})
	}
	fifo := createQueue("new")
	fifo.GetCreateQueue().Settings.Fifo = 1
	held, commit := hold("a", "new", &fsmpb.NewMessage{DelayS: most, Priority: 1}), tryWith("q0", r, "a", mark)
	fail := returnJobs("q0", &fsmpb.MessageReturn{
		Receipt: r, RollBack: true, Queue: "missing", Unread: &fsmpb.UnreadSignals{Positions: []uint32{0, *most}},
		Pause: &fsmpb.PauseRequest{Seconds: *most},
	})
	kill := returnJobs("q0", &fsmpb.MessageReturn{Receipt: id, Dead: true, RollBack: true, KeepSignals: true})
	redo := returnJobs("q0", &fsmpb.MessageReturn{Receipt: id, Redo: []string{"a"}, RedoCalls: []string{"a", ""}})
	for _, commands := range [][]*fsmpb.Command{
		{hold("a", "q0", nil), hold("", "q0", &fsmpb.NewMessage{}), hold("a", "", nil), tryWith("q0", r, "", mark), fail},
		{hold("\x00", "q0", &fsmpb.NewMessage{Content: []byte{0xff}}), hold("\x00", "q0", nil), fail},
		{held, deleteQueue("new"), fifo, fail, redo, kill, forceStop("q0", r.Number)},
		{held, commit, wait(signalEntry), wait(callEntry, &fsmpb.NewMessage{}), stopByID("q0", r.Number), purgeQueue("new")},
		{commit, kill, redo, forceStop("q0", r.Number), forceStop("q0", 0)},
		{commit, saveStep("q0", r, &fsmpb.Step{Kind: compensationEntry, Name: "a", Job: []byte{0xff}, NoEffect: true})},
		{held, cancelWith("q0", r.Number, &fsmpb.Cancel{Force: true, KeepSignals: true})},
		{held, eraseJob("q0", r.Number, false), stopByID("q0", r.Number), eraseJob("q0", r.Number, true), eraseJob("q0", 0, true)},
	} {
		e := &fsmpb.Entry{NowMs: 100}
		setUp := []*fsmpb.Command{
			raiseLevel(MaxLevel), createQueue("new"), updateQueue(&fsmpb.UpdateQueue{Name: "q0", Workflow: new(uint32(1))}),
		}
		for _, c := range append(setUp, commands...) {
			c.Principal = &fsmpb.Principal{User: 1, Version: 1}
			e.Commands = append(e.Commands, encode(c))
		}
		entries = append(entries, encode(e))
	}
	return entries
}

// hostileEditions returns entries with editions, marks and bulk stops that no handler creates, for a
// leased job of q0.
func hostileEditions(r *fsmpb.Receipt) (entries [][]byte) {
	edition := func(n uint32) *fsmpb.Command { return updateQueue(&fsmpb.UpdateQueue{Name: "q0", Edition: &n}) }
	bulk := func(c *fsmpb.CreateTask) *fsmpb.Command {
		c.Queue = "q0"
		return &fsmpb.Command{Op: &fsmpb.Command_CreateTask{CreateTask: c}}
	}
	odd := &fsmpb.SignalMessage{Queue: "missing", Job: r, Name: "\x00", Force: true, BeforeCommit: true}
	held, stop := tryWith("q0", r, "a", onRollback("q0", "")), stopByID("q0", r.Number)
	fail := returnJobs("q0", &fsmpb.MessageReturn{Receipt: r, Technical: true, RollBack: true, NotBegun: true})
	commit := returnJobs("q0", &fsmpb.MessageReturn{Receipt: r, Technical: true, Wait: &fsmpb.Wait{
		Kind: callEntry, Name: "a", Queue: "q0", Children: []*fsmpb.NewMessage{{}}, Rollback: &fsmpb.RollbackOptions{Commit: true},
	}})
	forged := &fsmpb.NewMessage{
		Content: encode(&fsmpb.Content{Compensates: &fsmpb.Compensated{Values: []*fsmpb.SavedValue{{}}}}),
		Key:     jobstate.ReservationPrefix, IfExists: fsmpb.IfExists_REPLACE,
	}
	byKey := &fsmpb.Receipt{Key: forged.Key}
	for _, commands := range [][]*fsmpb.Command{
		{edition(1<<32 - 1), held, fail, edition(1), stop},
		{saveStep("q0", r, &fsmpb.Step{Name: "a", Technical: true}), held, commit, stop, stop},
		{held, commit, bulk(&fsmpb.CreateTask{Stop: odd})},
		{returnJobs("q0", &fsmpb.MessageReturn{Rerun: true}, &fsmpb.MessageReturn{Body: new(""), Receipt: r})},
		{held, returnJobs("q0", &fsmpb.MessageReturn{Receipt: byKey, Dead: true}, &fsmpb.MessageReturn{Receipt: byKey, Body: new("")})},
		{bulk(&fsmpb.CreateTask{Return: &fsmpb.MessageReturn{Rerun: true, Body: new("x")}})},
		{bulk(&fsmpb.CreateTask{Stop: odd, Return: &fsmpb.MessageReturn{}}), bulk(&fsmpb.CreateTask{Stop: &fsmpb.SignalMessage{}})},
		{
			sendAll("q0", forged), signalJob("q0", byKey, "a", ""), sendAll("q0", forged), cancelJob("q0", r.Number),
			returnJobs("q0", &fsmpb.MessageReturn{Receipt: byKey, Dead: true}),
			returnJobs("q0", &fsmpb.MessageReturn{Receipt: byKey, Dead: true}),
		},
	} {
		e := &fsmpb.Entry{NowMs: 100}
		for _, c := range append([]*fsmpb.Command{raiseLevel(MaxLevel), edition(2)}, commands...) {
			c.Principal = &fsmpb.Principal{User: 1, Version: 1}
			e.Commands = append(e.Commands, encode(c))
		}
		entries = append(entries, encode(e))
	}
	return entries
}

// hostileQuotas returns entries with extreme quotas, which change while a job of q0 grows.
func hostileQuotas(r *fsmpb.Receipt) (entries [][]byte) {
	save := saveStep("q0", r, &fsmpb.Step{Name: "a"})
	keep := updateQueue(&fsmpb.UpdateQueue{Name: "q0", KeepFinishedS: new(uint32(86_400))})
	for _, commands := range [][]*fsmpb.Command{
		{limitBytes("", 1), limitBytes("\x00", 1), limitBytes("q", -1), limitBytes("q", 1<<63-1), deleteQuota("")},
		{limitBytes("q", limits.MaxQuotaValue), save, trimExcept(-1 << 63), trimExcept(1<<63 - 1)},
		{limitBytes("q", 1), save, limitBytes("q0", 1), deleteQuota("q"), deleteQuota("q0")},
		{limitBytes("q", 1), save, deleteQueue("q0"), createQueue("q0")},
		{keep, limitBytes("q0", 1), cancelJob("q0", r.Number), deleteQueue("q0")},
	} {
		e := &fsmpb.Entry{NowMs: 100}
		for _, c := range commands {
			c.Principal = &fsmpb.Principal{User: 1, Version: 1}
			e.Commands = append(e.Commands, encode(c))
		}
		entries = append(entries, encode(e))
	}
	return entries
}

// undecodableCommands begin with the tag of a command, but no replica can decode them.
func undecodableCommands() [][]byte {
	inner := protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), "a\xffb") // CreateQueue.name
	return [][]byte{
		protowire.AppendVarint(protowire.AppendTag(nil, 30, protowire.VarintType), 1), // a number instead of a message
		protowire.AppendBytes(protowire.AppendTag(nil, 30, protowire.BytesType), []byte{0xff}),
		protowire.AppendBytes(protowire.AppendTag(nil, 30, protowire.BytesType), inner),
		append(protowire.AppendBytes(protowire.AppendTag(nil, 10, protowire.BytesType), nil), 0x0a, 1, 0xff), // and a damaged principal
		protowire.AppendGroup(protowire.AppendTag(nil, 10, protowire.StartGroupType), 10, nil),
	}
}

// TestKnownCommandsCanBeApplied checks that no command that a leader accepts into the log can stop
// a replica.
func TestKnownCommandsCanBeApplied(t *testing.T) {
	for _, command := range undecodableCommands() {
		if Known(command, MaxLevel) {
			t.Errorf("%x counts as a command", command)
		}
	}
	for _, c := range []*fsmpb.Command{
		{Op: &fsmpb.Command_Tick{Tick: &fsmpb.Tick{}}},
		{Principal: &fsmpb.Principal{User: 1}, Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: "q"}}},
	} {
		if !Known(encode(c), MaxLevel) {
			t.Errorf("%v does not count as a command", c)
		}
	}
}

// FuzzKnownCommands applies all commands that a leader accepts. They must not stop a replica, and
// replicas with other batches and window sizes must agree.
func FuzzKnownCommands(f *testing.F) {
	for _, c := range hostileCommands() {
		f.Add(encode(&fsmpb.Entry{NowMs: 100, Commands: [][]byte{c}}))
	}
	f.Add(encode(&fsmpb.Entry{NowMs: 1, Commands: hostileCommands()}))
	before, g := settled(f)
	now := g.now
	for _, entry := range hostileSteps(g.receipts[len(g.receipts)-1]) {
		f.Add(entry)
	}
	for _, entry := range hostileControls(g.receipts[len(g.receipts)-1]) {
		f.Add(entry)
	}
	for _, entry := range hostileQuotas(g.receipts[len(g.receipts)-1]) {
		f.Add(entry)
	}
	for _, entry := range hostileRollbacks(g.receipts[len(g.receipts)-1]) {
		f.Add(entry)
	}
	for _, entry := range hostileEditions(g.receipts[len(g.receipts)-1]) {
		f.Add(entry)
	}
	f.Add(hostileTopics(g.receipts[len(g.receipts)-1]))
	f.Add(hostileLimiters(g.receipts[len(g.receipts)-1]))
	for range 8 {
		f.Add(g.entry())
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		given := &fsmpb.Entry{}
		if len(b) > 64<<10 || proto.Unmarshal(b, given) != nil {
			return
		}
		// The leader sets the time. A member can only send commands.
		entry := &fsmpb.Entry{NowMs: now + int64(uint32(given.NowMs))}
		for _, c := range given.Commands {
			if Known(c, MaxLevel) {
				entry.Commands = append(entry.Commands, c)
			}
		}
		later := &fsmpb.Entry{NowMs: entry.NowMs + 3_600_000, Commands: [][]byte{encode(&fsmpb.Command{Op: &fsmpb.Command_Tick{Tick: &fsmpb.Tick{}}})}}
		logs := before[:len(before):len(before)]
		for _, e := range []*fsmpb.Entry{entry, later} {
			logs = append(logs, &raft.Log{Index: uint64(len(logs) + 1), Term: 1, Type: raft.LogCommand, Data: encode(e)})
		}

		one := openTestFSM(t, vfs.NewMem(), 512)
		one.ApplyBatch(before)
		used := allocated(func() {
			for _, l := range logs[len(before):] {
				one.Apply(l)
			}
		})
		if bound := uint64(1<<20 + 256*len(b)); used > bound {
			t.Errorf("%d bytes were allocated for an entry of %d", used, len(b))
		}
		checkCounters(t, one)
		another := replayAtOnce(t, logs)
		if want, got := contents(one), contents(another); got != want {
			t.Error(firstDifference(got, want))
		}
		for _, f := range []*FSM{one, another} {
			if err := f.Close(); err != nil {
				t.Error(err)
			}
		}
	})
}

// allocated returns how many bytes do allocates, including memory that is free again.
func allocated(do func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// FuzzQuery sends any query of a member. The result must be an error or a value no larger than the
// state.
func FuzzQuery(f *testing.F) {
	admin := &fsmpb.Principal{Name: "admin", User: 1, Version: 1}
	for _, q := range []*fsmpb.Query{
		{}, {Principal: admin},
		{Op: &fsmpb.Query_GetUser{GetUser: &fsmpb.GetUser{Name: "a\x00b"}}},
		{Op: &fsmpb.Query_GetKeys{GetKeys: &fsmpb.GetKeys{}}},
		{Principal: admin, Op: &fsmpb.Query_ListQueues{ListQueues: &fsmpb.ListQueues{Limit: 1<<32 - 1}}},
		{Principal: admin, Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: "q0"}}},
		{Principal: admin, Op: &fsmpb.Query_ListUsers{ListUsers: &fsmpb.ListUsers{After: "\x7f", Limit: 1<<32 - 1}}},
		{Principal: admin, Op: &fsmpb.Query_ListApiKeys{ListApiKeys: &fsmpb.ListAPIKeys{After: 1<<64 - 1, Limit: 1<<32 - 1}}},
		{Principal: admin, Op: &fsmpb.Query_CheckLeases{CheckLeases: &fsmpb.CheckLeases{Queue: "q0", Receipts: []*fsmpb.Receipt{{}, {Key: "k"}}}}},
		{Principal: admin, Op: &fsmpb.Query_ListSets{ListSets: &fsmpb.ListSets{After: "\x00", Limit: 1<<32 - 1}}},
		{Principal: admin, Op: &fsmpb.Query_ListQuotas{ListQuotas: &fsmpb.ListQuotas{}}},
		{Principal: admin, Op: &fsmpb.Query_GetSet{GetSet: &fsmpb.GetSet{}}},
		{Principal: admin, Op: &fsmpb.Query_PeekMessages{PeekMessages: &fsmpb.PeekMessages{Queue: "q0", Limit: 1,
			Filter: &fsmpb.MessageFilter{State: jobstate.Done.Enum()}, After: &fsmpb.PeekPosition{State: jobstate.FinishedLine, AtMs: -1, UntilMs: -1}}}},
		{Principal: admin, Op: &fsmpb.Query_SearchJobs{SearchJobs: &fsmpb.SearchJobs{After: 1<<64 - 1, Erasure: true, Count: true}}},
		{Principal: admin, Op: &fsmpb.Query_SearchJobs{SearchJobs: &fsmpb.SearchJobs{Limit: 1, Filter: &fsmpb.MessageFilter{State: jobstate.Moved.Enum()}}}},
		{Principal: admin, Op: &fsmpb.Query_ListJoinKeys{ListJoinKeys: &fsmpb.ListJoinKeys{}}},
		{Principal: &fsmpb.Principal{ApiKey: []byte{0}}, Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{Right: &fsmpb.Right{Verb: 99, Pattern: "*"}, Admins: true}}},
	} {
		f.Add(encode(q))
	}
	logs, _ := settled(f)
	state := openTestFSM(f, vfs.NewMem(), 512)
	state.ApplyBatch(logs)
	f.Fuzz(func(t *testing.T, b []byte) {
		q := &fsmpb.Query{}
		if proto.Unmarshal(b, q) != nil {
			return
		}
		var result *fsmpb.QueryResult
		used := allocated(func() { result = state.Query(q) })
		if bound := uint64(256<<10 + 64*len(b)); used > bound {
			t.Errorf("%d bytes were allocated for a query of %d", used, len(b))
		}
		if result == nil || result.Error == nil && result.Value == nil {
			t.Errorf("%v has the answer %v", q, result)
		}
		if _, err := proto.Marshal(result); err != nil {
			t.Error(fmt.Errorf("the answer to %v can't be sent: %w", q, err))
		}
	})
}
