package fsm

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// model is a simple version of the state machine, without regard to speed, memory or disks. It
// knows the codes of errors but not their texts.
type model struct {
	budget   budgets
	reach    reach
	now      int64
	metRival bool // the last return has failed because of one

	level uint32 // of the cluster

	logouts [][2]uint64 // the logins of subjects that have ended, with the IDs of the subjects

	sights map[string]string // what each version that a peek has shown stands for

	listened  int  // bytes for subscribers that do not block, in this send or delete
	paused    bool // the whole cluster
	nextID    uint64
	sent      uint64                 // messages of all queues
	moved     int                    // bytes that the current entry has moved, see moveCost
	copied    int                    // bytes of the copies that it has stored
	withdrawn int                    // children of withdrawn commits that the current timer has cancelled
	users     map[string]*fsmpb.User // by name
	keys      []*fsmpb.APIKey        // of all users, oldest first
	queues    map[string]*modelQueue
	tasks     []*fsmpb.Task        // oldest first
	rates     map[uint64]modelRate // of tasks, by ID

	issuers   map[string]*fsmpb.Issuer   // by name
	schedules map[string]*fsmpb.Schedule // by name

	quotas  map[string]*fsmpb.Quota // by prefix
	reached map[*modelQueue]bool    // their quota had max_bytes after the last command

	promises map[uint64]modelPromise // by the number of the job
	sets     map[string]*modelSet    // by name
	emptied  []*modelSet             // their last open members have just ended
	ended    int                     // sets that the current entry has tried to end without a timer

	reports  []modelReport            // of the current command
	warnings []*fsmpb.Warning         // about the current job
	purged   map[uint64][]func()      // what the relatives of purged jobs must learn, by the ID of the timer
	parents  map[uint64]*modelMessage // those that have ended and left their children to a timer
	remains  map[uint64]int           // job that has ended -> the entries that it has left to a timer

	endingIn  *modelQueue // the home of the job whose delete sends follow-up jobs; nil: none
	sendingIn *modelQueue // the queue of the job whose follow-up jobs are being sent
	endingKey string      // the key of this job

	cancelledKey string // the key whose window a delete with follow-up jobs ends

	clients  map[clientName]*modelClient
	decided  map[modelOperation]bool // operations that have ever had a result in a session
	unmerged []unmerged              // commands of the current entry, each merged one after those of its operations

	lists  []*modelList         // stored results
	member map[string]bool      // members of the cluster
	trail  []*fsmpb.AuditRecord // oldest first
	due    map[store.Due]bool   // may contain finished work, so check each item again

	foundByKey map[*fsmpb.MessageReturn]*fsmpb.Receipt // by the returns of the latest command

	borrowers map[*modelQueue]bool // of the latest check of follow-up jobs or children
	passed    []*modelQueue        // full queues that the latest check of follow-up jobs has let a member pass
}

type modelQueue struct {
	schedules map[string]*fsmpb.Schedule // of customers, by ID

	reserving []*modelQueue // those that have had a compensation with one of its keys

	selfRegistered bool

	protectedMS int64 // when it last got a compensation, or until when it has a once key

	id        uint64
	createdMS int64
	changedMS int64 // last update of the settings
	settings  *fsmpb.QueueSettings
	messages  []*modelMessage  // in the order in which they were sent
	keys      []*modelKey      // deduplication keys that are taken
	timers    map[string]int64 // one of places -> when to look there
	switches  modelSwitches
	topics    *fsmpb.QueueTopics

	turn        uint64            // deliveries and new groups
	served      map[string]uint64 // group -> its last turn
	fifoReadyMS int64             // when the newest message of a FIFO queue becomes ready

	inPeriod   modelDeliveries
	pause      *fsmpb.JobPause
	plainPause *fsmpb.JobPause // of its jobs without a group
	groupRates map[string]*modelGroupRate
	reviewFrom uint64 // the groups from this hash on have not seen the new settings; 0: all have

	finished []*modelMessage // and notes
	toTrim   int
	trimmed  uint64

	rolledBack uint64

	indexedUpTo, indexFrom uint64 // while it has the timer "labels", the jobs between them are not indexed

	modelLimits

	notices        []*fsmpb.NewMessage // that wait for the queue on_dead
	droppedNotices uint64

	stalledAbove int64         // open bytes; 0: it delivers
	draining     *modelMessage // the job that has advanced during the stall
	holdsFrom    uint64        // waiting jobs; 0: no hold

	hidesSteps bool            // whoever has named its dead-letter queue could not receive there
	purgeIDs   [2]uint64       // of the timers for its children and its parents after a purge; 0: none needed so far
	remains    []*modelMessage // jobs that have ended, and whose entries are still stored
}

type modelMessage struct {
	place       string // ready, delayed, leased or dead. Later done, cancelled or expired. A note is moved
	number      uint64
	content     []byte
	key         string
	seenVersion string // of the last peek that has shown it
	sentMS      int64
	readyMS     int64  // from when its age counts; 0: from SentMS
	diedMS      int64  // when it moved here from a FIFO queue in which it died; 0: its retention counts from SentMS
	outlived    bool   // the retention from diedMS has ended, but it never expires
	atMS        int64  // when it leaves its place, or when it died; 0 while ready
	deliveries  uint32 // all receives
	attempts    uint32 // those that count
	firstMS     int64
	receivedMS  int64 // 0: returned
	sinceMS     int64 // when it entered its place, or its lease was renewed
	worker      string
	source      string // queue in which it died before it moved; empty: none
	topic       string // from which it is a copy; empty: none
	kept        bool   // it never expires
	failures    []*fsmpb.Failure
	group       string
	priority    int32
	joined      bool // it counts for its group
	unconfirmed bool // it was pushed, and its lease was not changed since

	sender   uint64
	keepS    *uint32   // nil: as its queue says
	output   string    // progress, result, or the queue that a note names
	diedHere bool      // of a note
	set      string    // that it has joined
	setID    uint64    // of this set
	member   *modelSet // nil: it has joined none, or has been in a dead-letter queue
	end      string    // how it has left its set for good

	name       string // the key that finds it, although it has not taken that key; empty: none
	position   uint64 // among the ready messages; 0: its number
	replacedBy uint64
	waitsFor   uint64 // the leased job that it has replaced
	dueMS      int64  // while it waits: the end of its own delay

	claimed   bool // it runs without a key
	claimsKey bool // it has got its key from a claim

	keepsKey bool             // while it is dead
	reserves modelReservation // of a compensation

	ifExists fsmpb.IfExists  // if it can be the rival of a dead job
	rival    uint64          // the job that has done its work since it died
	holds    modelGroup      // of a compensation
	guests   []*modelMessage // they stand for it in further sets
	host     *modelMessage   // of such a guest

	rerunAs   uint64  // the job that its rerun has made, if it has no key
	lostInput bool    // a restart has changed its body or dropped a send
	misfits   bool    // its entries are older than its edited body
	edited    bool    // an operator has replaced its body
	once      bool    // it was sent with this value of IfExists
	sentKeepS *uint32 // keepS before any move

	isNotice, returnedByID, toured bool // only for the generator and featuresOf

	features uint64 // one bit for each feature that the job has ever had, see featuresOf

	modelFlow
	live modelOutput

	borrowed bool // it has needed a share, or has run in a stalled queue
}

func newModel(b budgets) *model {
	return &model{
		budget: b, nextID: 1, rates: map[uint64]modelRate{}, users: map[string]*fsmpb.User{},
		queues: map[string]*modelQueue{}, member: map[string]bool{}, due: map[store.Due]bool{}, schedules: map[string]*fsmpb.Schedule{},
		clients: map[clientName]*modelClient{}, decided: map[modelOperation]bool{},
		promises: map[uint64]modelPromise{}, sets: map[string]*modelSet{}, purged: map[uint64][]func(){},
		remains: map[uint64]int{}, reach: reach{}, parents: map[uint64]*modelMessage{},
		quotas: map[string]*fsmpb.Quota{},
	}
}

// entry applies the commands of one entry.
func (m *model) entry(now int64, commands []*fsmpb.Command) (results []*fsmpb.Result) {
	m.advance(now)
	m.tellParents()
	m.endSets()
	m.settleQuotas()
	m.reviewLimiters()
	m.unmerged = nil
	for _, c := range commands {
		results = append(results, m.once(c))
		m.unmerged = append(m.unmerged, unmerged{command: c})
	}
	m.endOfEntry()
	return results
}

// advance handles the first timers that are due, and leaves the others to the next entry. Queues with many messages that are
// due take turns.
func (m *model) advance(now int64) {
	isNewTenth := now/100 > m.now/100
	m.now, m.moved, m.copied, m.ended = max(m.now, now), 0, 0, 0
	if m.paused && isNewTenth {
		m.cleanUp()
	}
	var again []store.Due
	left := m.budget.duePerEntry
	for left > 0 && !m.paused {
		d, ok := m.firstDue()
		if ok && d.At <= m.now {
			delete(m.due, d)
		} else if len(again) > 0 {
			d, again = again[0], again[1:]
		} else {
			break
		}
		handled, more := 1, false
		switch d.Kind {
		case store.DueDelayed, store.DueLeased:
			handled, more = m.messagesDue(d)
		case store.DueKey:
			handled, more = m.keysDue(m.queueOf(d))
		case store.DueRetention:
			handled, more = m.expire(m.queueOf(d))
		case store.DueFinished:
			handled, more = m.finishedDue(m.queueOf(d))
		case store.DueNotices:
			handled, more = m.noticesDue(m.queueOf(d))
		case store.DueLabels:
			handled, more = m.labelsDue(m.queueOf(d))
		case store.DueQuota:
			handled = m.quotaDue(d.Owner)
		case store.DueOrphans:
			handled = m.purgedDue(d.Owner)
		case store.DueFamily:
			handled = m.familyDue(m.parents[d.Owner])
		case store.DueRemains:
			handled = m.remainsDue(d.Owner)
		case store.DueSet:
			m.setDue(d.Owner)
		case store.DueRate:
			delete(m.queueOf(d).timers, "rate")
			m.awaitRate(m.queueOf(d))
			m.lookAtPause(m.queueOf(d))
			m.lookAtTargets(m.queueOf(d))
		case store.DueGroupRate:
			handled, more = m.groupRatesDue(m.queueOf(d))
		case store.DueResult:
			m.resultDue(d)
		case store.DueClient:
			m.clientDue(d.Owner)
		case store.DueTask:
			m.tasks = slices.DeleteFunc(m.tasks, func(t *fsmpb.Task) bool { return t.Id == d.Owner })
		case store.DueAudit:
			m.auditDue()
		}
		if more {
			again = append(again, d)
		}
		left -= max(1, handled)
	}
	for _, d := range again {
		m.wakeBy(m.queueOf(d), places[d.Kind], m.now)
	}
}

func (m *model) firstDue() (first store.Due, ok bool) {
	for d := range m.due {
		before := cmp.Or(cmp.Compare(d.At, first.At), cmp.Compare(d.Kind, first.Kind), cmp.Compare(d.Owner, first.Owner))
		if !ok || before < 0 {
			first, ok = d, true
		}
	}
	return first, ok
}

func (q *modelQueue) find(number uint64) *modelMessage {
	for _, x := range q.messages {
		if x.number == number {
			return x
		}
	}
	return nil
}

// locate searches all queues for a job that has not finished. It can return nil.
func (m *model) locate(number uint64) (*modelQueue, *modelMessage) {
	for _, q := range m.queues {
		if x := q.find(number); x != nil {
			return q, x
		}
	}
	return nil, nil
}

// jobs returns all jobs that have not finished, oldest first.
func (m *model) jobs() (all []*modelMessage) {
	for _, q := range m.queues {
		all = append(all, q.messages...)
	}
	slices.SortFunc(all, func(a, b *modelMessage) int { return cmp.Compare(a.number, b.number) })
	return all
}

func (q *modelQueue) count(place string) (n uint64) {
	for _, x := range q.messages {
		if x.place == place {
			n++
		}
	}
	return n
}

func (m *model) createQueue(by *modelCaller, name string, settings *fsmpb.QueueSettings) *fsmpb.Result {
	if m.queues[name] != nil {
		return coded(errcode.QueueExists)
	}
	selfRegistered := by.lacksByName(fsmpb.Verb_MANAGE, name) != nil
	if m.hasOtherOrigin(selfRegistered, settings.DeadLetterQueue, settings.OnDead) || m.cannotDieIn(name, settings.DeadLetterQueue, settings.Fifo) {
		return coded(errcode.Invalid)
	}
	if err := m.cannotNotify(by, name, settings.OnDead, settings.Fifo); err != nil {
		return err
	}
	if m.hasAllObjects(name, false) {
		return coded(errcode.LimitReached)
	}
	if settings.Fifo == 0 && settings.DeduplicateContent+settings.DeduplicatePerGroup > 0 {
		return coded(errcode.Invalid)
	}
	if err := cmp.Or(m.cannotSubscribe(by, nil, settings), m.cannotJoin(by, "", settings)); err != nil {
		return err
	}
	m.queues[name] = &modelQueue{id: m.newID(), createdMS: m.now, changedMS: m.now, settings: proto.CloneOf(settings), timers: map[string]int64{}, served: map[string]uint64{}}
	q := m.queues[name]
	q.selfRegistered = selfRegistered
	m.giveSafeRules(q)
	q.groupRates, q.topics, q.settings.Topics = map[string]*modelGroupRate{}, &fsmpb.QueueTopics{}, nil
	q.settings.DeadLetterQueue, q.waits = "", map[string]bool{}
	m.nameDeadLetterQueue(by, q, settings.DeadLetterQueue)
	m.subscribe(by, q, settings.Topics)
	return m.showQueue(name)
}

func (m *model) updateQueue(by *modelCaller, c *fsmpb.UpdateQueue) *fsmpb.Result {
	q := m.queues[c.Name]
	if isOutdated(c.IfVersion, q.version()) {
		return coded(errcode.SettingsChanged)
	}
	if by.distrusts(q) && slices.ContainsFunc(c.Tags, isAppTag) {
		return coded(errcode.Invalid)
	}
	if m.hasOtherOrigin(q.selfRegistered, c.GetDeadLetterQueue(), c.GetOnDead()) || m.cannotDieIn(c.Name, c.GetDeadLetterQueue(), q.settings.Fifo) {
		return coded(errcode.Invalid)
	}
	if err := m.cannotNotify(by, c.Name, c.GetOnDead(), q.settings.Fifo); err != nil {
		return err
	}
	if q.settings.Fifo == 0 && c.GetDeduplicateContent()+c.GetDeduplicatePerGroup() > 0 {
		return coded(errcode.Invalid)
	}
	next := setting.Updated(q.settings, c)
	if err := cmp.Or(m.cannotSubscribe(by, q.settings.Topics, next), m.cannotJoin(by, q.settings.LimitedBy, next)); err != nil {
		return err
	}
	if len(c.RemoveSubscribers) > 0 && !q.isTopic() {
		return coded(errcode.Invalid)
	}
	m.setLimiter(q, next.LimitedBy)
	m.updateSwitches(q, c)
	m.setLabels(q, next.Labels)
	if next.MaxLeasedPerGroup != q.settings.MaxLeasedPerGroup {
		m.beginLineReview(q)
	}
	if c.LiftPauses {
		m.liftPauses(q)
	}
	if m.unsubscribe(q, c.RemoveSubscribers); c.Topics != nil {
		m.subscribe(by, q, c.Topics.Names)
	}
	q.topics.Blocking = without(q.topics.Blocking, c.NonblockingTopics)
	q.changedMS = m.now
	if c.DeadLetterQueue != nil {
		m.nameDeadLetterQueue(by, q, *c.DeadLetterQueue)
	}
	if c.OnDead != nil {
		q.settings.OnDead = *c.OnDead
	}
	if q.settings.OnDead == "" {
		q.notices = nil
		m.unplan(q, "notices")
	}
	if c.MaxLength != nil {
		q.settings.MaxLength = *c.MaxLength
	}
	if c.VisibilityTimeoutS != nil {
		q.settings.VisibilityTimeoutS = *c.VisibilityTimeoutS
	}
	if c.MaxAttempts != nil {
		q.settings.MaxAttempts = *c.MaxAttempts
	}
	if c.RetryDelayS != nil {
		if longest := q.settings.MaxRetryDelayS; longest == 300 || longest > 300 && longest == q.settings.RetryDelayS {
			q.settings.MaxRetryDelayS = max(longest, *c.RetryDelayS)
		}
		q.settings.RetryDelayS = *c.RetryDelayS
	}
	if c.MaxRetryDelayS != nil {
		q.settings.MaxRetryDelayS = *c.MaxRetryDelayS
	}
	if c.DeduplicationWindowS != nil {
		q.settings.DeduplicationWindowS = *c.DeduplicationWindowS
	}
	if c.DeduplicateContent != nil {
		q.settings.DeduplicateContent = *c.DeduplicateContent
	}
	if c.DeduplicatePerGroup != nil {
		q.settings.DeduplicatePerGroup = *c.DeduplicatePerGroup
	}
	if c.DelayS != nil {
		q.settings.DelayS = *c.DelayS
	}
	if c.MaxLeasedPerGroup != nil {
		q.settings.MaxLeasedPerGroup = *c.MaxLeasedPerGroup
	}
	if c.KeepFinishedS != nil {
		q.settings.KeepFinishedS = *c.KeepFinishedS
	}
	if c.MaxFinished != nil {
		q.settings.MaxFinished = *c.MaxFinished
	}
	if q.mustTrim() {
		m.wakeBy(q, "finished", m.now)
	}
	return m.showQueue(c.Name)
}

func (m *model) deleteQueue(q *modelQueue) *fsmpb.Result {
	m.unsubscribe(q, sortedKeys(m.queues))
	m.endTask(m.activeTask(q), fsmpb.TaskStatus_CANCELLED)
	m.setLimiter(q, "")
	m.clear(q)
	m.unplan(q, "rate")
	m.unplan(q, "group rates")
	delete(m.queues, m.nameOf(q))
	return &fsmpb.Result{}
}

func (m *model) showQueue(name string) *fsmpb.Result {
	q := m.queues[name]
	pausedGroups, pausedReady := q.pausedGroups()
	var resuming uint64
	for _, n := range q.resuming() {
		resuming += uint64(n)
	}
	return &fsmpb.Result{Value: &fsmpb.Result_Queue{Queue: &fsmpb.QueueInfo{
		Name: name, Settings: proto.CloneOf(q.settings), CreatedMs: q.createdMS, ModifiedMs: q.changedMS,
		Ready: q.count("ready"), Leased: q.count("leased"), Delayed: q.count("delayed"), Dead: q.count("dead"),
		Expired: q.switches.expired, Finished: uint64(len(q.finished)), Trimmed: q.trimmed, Waiting: q.waiting(),
		Topics: unlessEmpty(q.topics), PendingNotices: uint64(len(q.notices)), DroppedNotices: q.droppedNotices,
		Schedules: uint64(len(q.schedules)), FirstScheduleMs: q.firstScheduleMS(),
		OpenBytes: m.openBytes(q) + q.scheduleBytes(), FinishedBytes: m.finishedBytes(q), Stalled: q.stalledAbove != 0,
		HeldBack: q.heldBack(), Resuming: resuming, RolledBack: q.rolledBack,
		Pause: q.pause, PausedGroups: pausedGroups, PausedReady: pausedReady,
	}}}
}

func (m *model) newID() uint64 {
	m.nextID++
	return m.nextID - 1
}

// coded is an error of the whole command.
func coded(code string) *fsmpb.Result { return &fsmpb.Result{Error: &fsmpb.Error{Code: code}} }
