package fsm

import (
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/query"
)

var restoreTime = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func TestRestoresSkipTheIDsOfOtherClusters(t *testing.T) {
	const perSecond = 500_000
	for name, test := range map[string]struct {
		next, limit uint64
		now         time.Time
	}{
		"first restore":     {7, 1 << 53, restoreTime},
		"just restored":     {afterRestore(7, restoreTime.Add(-time.Second)), 1 << 53, restoreTime},
		"migrated":          {jobid.AfterMigrated + 7, jobid.AfterMigrated + 1<<53, restoreTime},
		"clock was ahead":   {afterRestore(7, restoreTime.AddDate(10, 0, 0)), 1 << 53, restoreTime},
		"clock was not set": {7, 1 << 53, time.UnixMilli(1)},
	} {
		first, second := afterRestore(test.next, test.now), afterRestore(test.next, test.now.Add(time.Second))
		if first < test.next+perSecond || second < first+perSecond {
			t.Errorf("%s: two restores at %d continue with %d and %d", name, test.next, first, second)
		}
		last := first
		for day := range 1000 {
			last = afterRestore(last, test.now.AddDate(0, 0, day))
		}
		if last <= first || last >= test.limit {
			t.Errorf("%s: 1000 restores in a row lead from %d to %d", name, first, last)
		}
	}
}

// restored backs up the state of d and makes it the state of another cluster.
func (d *driver) restored() *driver { return d.restoredWith(false) }

func (d *driver) restoredWith(paused bool) *driver {
	d.tb.Helper()
	b, err := d.fsm.Backup("v1", 5)
	if err != nil {
		d.tb.Fatal(err)
	}
	defer b.Close()
	r := &driver{tb: d.tb, now: d.now}
	dir := d.tb.TempDir()
	m, err := Unpack(b, dir)
	if err != nil {
		d.tb.Fatal(err)
	}
	if m.Index != d.index || m.Backup.Version != "v1" || m.Backup.Level != MaxLevel || m.Backup.CreatedMs != 5 {
		d.tb.Errorf("the backup says %v", m)
	}
	r.open(dir)
	checkState(d.tb, r.fsm)
	r.fsm.Found(&fsmpb.InitCluster{
		Cluster: &fsmpb.Cluster{Id: "new", Level: MaxLevel, Paused: paused}, Keys: &fsmpb.Keys{ReceiptKey: []byte("new")}, Member: &fsmpb.Member{Id: "m"},
	}, restoreTime)
	r.close()
	r.open(dir)
	r.index = r.fsm.Applied()
	return r
}

func (d *driver) recount() query.Contents {
	d.tb.Helper()
	checkState(d.tb, d.fsm)
	v := d.fsm.View()
	defer v.Close()
	c, err := v.Recount()
	if err != nil {
		d.tb.Error(err)
	}
	return c
}

func TestRestoredStates(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	login := &fsmpb.Command{Op: &fsmpb.Command_Login{Login: &fsmpb.Login{User: &fsmpb.Principal{User: 1, Version: 1}}}}
	session := &fsmpb.Command{Op: &fsmpb.Command_RegisterSession{RegisterSession: &fsmpb.RegisterSession{Member: "n", Nonce: "x"}}}
	d.apply(createQueue("jobs"), login, session, send("jobs", 5), receive("jobs", 2))
	before := d.recount()
	if want := (query.Contents{Users: 1, Queues: 1, Ready: 3, Leased: 2}); before != want {
		t.Errorf("the state has %+v, want %+v", before, want)
	}

	r := d.restored()
	defer r.close()
	if after := r.recount(); after != before {
		t.Errorf("the restored state has %+v, want %+v", after, before)
	}
	if r.index != d.index+1 || r.fsm.Store().Installed().Index != r.index {
		t.Errorf("the state is at %d and its log begins after %d, want %d", r.index, r.fsm.Store().Installed().Index, d.index+1)
	}
	v := r.fsm.View()
	if members := v.Members(); len(members) != 1 || members[0].Id != "m" {
		t.Errorf("the members are %v", members)
	}
	if keys := v.Keys(); string(keys.ReceiptKey) != "new" {
		t.Errorf("the keys are %v", keys)
	}
	if u := v.User("admin"); len(u.Logins) != 0 {
		t.Errorf("admin has the logins %v", u.Logins)
	}
	v.Close()
	if len(r.fsm.state.results.Sessions) != 0 {
		t.Errorf("the state has the sessions %v", r.fsm.state.results.Sessions)
	}

	r.now += time.Minute.Milliseconds() // the leases have expired
	got := r.apply(send("jobs", 1), receive("jobs", 10))[1].GetReceive().GetDeliveries()
	if len(got) != 6 || got[4].Number != 5 || got[5].Number != uint64(restoreTime.UnixMicro()) {
		t.Errorf("received %v", got)
	}
}

func TestRestoredStatesHaveResultsAndSets(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	d.apply(keepingQueue("jobs", 60), createQueue("end"), createSet("s", "end"), sendMembers("jobs", "s", 2), sealSet("s"))
	result := strings.Repeat("r", limits.MaxResultBytes)
	d.apply(finishReceived("jobs", d.apply(receive("jobs", 1))[0], result))

	r := d.restored()
	defer r.close()
	if c := r.recount(); c.Ready != 1 || r.fsm.FinishedJobs() != 1 {
		t.Errorf("the restored state has %+v and %d finished jobs", c, r.fsm.FinishedJobs())
	}
	peek := &fsmpb.Query_PeekMessages{PeekMessages: &fsmpb.PeekMessages{Queue: "jobs", Number: 1}}
	if m := only(r.query(&fsmpb.Query{Op: peek}).GetPeek().GetMessages()); m.GetResult() != result {
		t.Errorf("the job is %s, and its result has %d bytes", m.GetState(), len(m.GetResult()))
	}
	r.apply(deleteReceived("jobs", r.apply(receive("jobs", 1))[0]))
	if set := r.set("s"); set.Done != 2 || set.Message == 0 {
		t.Errorf("after its last member, the set is %v", set)
	}

	q := r.fsm.state.queues["jobs"]
	q.Rec.Finished.Count, q.Rec.Finished.Notes = 3, 1
	r.fsm.state.touch(q)
	r.apply()
	v := r.fsm.View()
	defer v.Close()
	if _, err := v.Recount(); err == nil {
		t.Error("Recount accepts a wrong number of finished jobs")
	}
}

func TestRecountFindsWrongCounters(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	d.apply(createQueue("jobs"), send("jobs", 2))
	d.fsm.state.queues["jobs"].Rec.Ready++
	d.fsm.state.touch(d.fsm.state.queues["jobs"])
	d.apply(&fsmpb.Command{Op: &fsmpb.Command_Tick{Tick: &fsmpb.Tick{}}})
	v := d.fsm.View()
	defer v.Close()
	if _, err := v.Recount(); err == nil || !strings.Contains(err.Error(), "jobs") {
		t.Errorf("Recount returns %v", err)
	}
}

// The store asks for the time between the read of the level and the flush, so the clock raises the level at that moment.
func TestBackupNamesTheLevelOfItsRecords(t *testing.T) {
	d, raise := &driver{tb: t, now: time.Hour.Milliseconds()}, false
	var err error
	d.fsm, err = Open(t.TempDir(), Options{Fatal: func(err error) { t.Fatal(err) }, Clock: func() time.Time {
		if raise {
			raise = false
			d.apply(&fsmpb.Command{Op: &fsmpb.Command_RaiseLevel{RaiseLevel: &fsmpb.RaiseLevel{Level: MaxLevel}}})
		}
		return restoreTime
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer d.close()
	d.apply(&fsmpb.Command{Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{
		Cluster: &fsmpb.Cluster{Level: MinLevel}, Keys: &fsmpb.Keys{SigningKeys: []*fsmpb.SigningKey{{}}}, AdminName: "admin", Member: &fsmpb.Member{Id: "n", MaxLevel: MaxLevel},
	}}})
	d.apply(createQueue("q"), send("q", 100))
	raise = true
	backup, err := d.fsm.Backup("v", 5)
	if err != nil {
		t.Fatal(err)
	}
	defer backup.Close()
	manifest, err := Unpack(backup, t.TempDir())
	if err != nil || manifest.Backup.Level != MaxLevel {
		t.Errorf("got %v, %v, want the new level", manifest.GetBackup(), err)
	}
}

func TestPausedRestorePausesTheTasksOfItsBackup(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	deleteAll := func(queue string) *fsmpb.Command {
		return &fsmpb.Command{Op: &fsmpb.Command_CreateTask{CreateTask: &fsmpb.CreateTask{Queue: queue, Filter: &fsmpb.MessageFilter{}}}}
	}
	d.apply(createQueue("old"), createQueue("new"), send("old", 5))
	id := d.apply(deleteAll("old"))[0].GetTask().GetId()
	unpaused, r := d.restoredWith(false), d.restoredWith(true)
	defer unpaused.close()
	defer r.close()
	if n := len(unpaused.fsm.RunningTasks()); n != 1 {
		t.Errorf("%d tasks run after a restore without a pause", n)
	}
	r.apply(deleteAll("new"))
	r.apply(&fsmpb.Command{Op: &fsmpb.Command_PauseCluster{PauseCluster: &fsmpb.PauseCluster{}}})
	if running := r.fsm.RunningTasks(); len(running) != 1 || running[0].Create.Queue != "new" {
		t.Errorf("only the new task must run: %v", running)
	}
	r.apply(&fsmpb.Command{Op: &fsmpb.Command_UpdateTask{UpdateTask: &fsmpb.UpdateTask{Id: id, Paused: new(false)}}})
	if n := len(r.fsm.RunningTasks()); n != 2 {
		t.Errorf("%d tasks run after the old one was resumed", n)
	}
}
