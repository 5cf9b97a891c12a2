package fsm

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// These are the rules of limiters. The model keeps no list of members and no sums, and does not note
// what a command has changed. It counts the messages each time, and looks at all lines after each command.

// wholeLimiter stands for a group name where a function concerns the limiter as a whole.
const wholeLimiter = ""

// modelLimits is what limiters add to a queue.
type modelLimits struct {
	tickets     []*modelTicket  // of a limiter, for the whole of it
	waits       map[string]bool // the groups of a member that are out of the order of deliveries
	fullTargets []uint64        // IDs of the queues for whose room a member waits

	turnsLeft int                    // how many more turns of groups a member can get
	claim     string                 // the group that is reserved even for its busy worker
	watch     *fsmpb.FullTargetWatch // the latest look at its full targets
}

type modelTicket struct {
	member    *modelQueue
	turnEndMS int64 // 0: it has no turn
	absent    bool
	lapses    int
}

func (t *modelTicket) isPresent() bool { return t != nil && !t.absent }

func (t *modelTicket) isWaiting() bool { return t.isPresent() && t.turnEndMS == 0 }

func (q *modelQueue) isLimiter() bool { return q != nil && q.settings.Limiter != 0 }

func (q *modelQueue) storesNothing() bool { return q.isTopic() || q.isLimiter() }

// limiterOf returns nil unless a queue is a member.
func (m *model) limiterOf(q *modelQueue) *modelQueue { return m.queues[q.settings.LimitedBy] }

func (m *model) membersOf(l *modelQueue) (all []*modelQueue) {
	for _, name := range sortedKeys(m.queues) {
		if m.limiterOf(m.queues[name]) == l {
			all = append(all, m.queues[name])
		}
	}
	return all
}

// fitsLimiter reports whether all settings of a limiter have an effect or their default.
func fitsLimiter(s *fsmpb.QueueSettings) bool {
	rest := proto.CloneOf(s)
	rest.Limiter, rest.MaxLeased, rest.MaxLeasedPerGroup, rest.Paused, rest.Tags, rest.DeployRecord = 0, 0, 0, 0, nil, nil
	rest.MaxPerSecond, rest.MaxPerPeriod, rest.MaxPerPeriodPerGroup, rest.RatePeriodS = 0, 0, 0, 0
	return hasOnlyDefaults(rest)
}

// cannotJoin returns why a queue cannot have the limiter of its next settings.
func (m *model) cannotJoin(by *modelCaller, before string, next *fsmpb.QueueSettings) *fsmpb.Result {
	switch l := m.queues[next.LimitedBy]; {
	case next.LimitedBy == "" || next.LimitedBy == before:
		return nil
	case by.lacks(fsmpb.Verb_SEND, next.LimitedBy) != nil:
		m.note("a caller may not join a limiter", true)
		return by.lacks(fsmpb.Verb_SEND, next.LimitedBy)
	case l == nil:
		return coded(errcode.QueueNotFound)
	case !l.isLimiter(), by.distrusts(l), next.DeleteWhenIdleS != 0:
		return coded(errcode.Invalid)
	}
	return nil
}

// setLimiter lets a queue join a limiter, switch to another one, or leave.
func (m *model) setLimiter(q *modelQueue, name string) {
	before, next := m.limiterOf(q), m.queues[name]
	if q.settings.LimitedBy = name; before == next {
		return
	}
	if before != nil {
		m.note("a member leaves with a ticket", before.ticketOf(wholeLimiter, q) != nil)
		m.note("a member switches while its groups wait", next != nil && len(q.waits) > 0)
		m.dropTickets(before, wholeLimiter, func(t *modelTicket) bool { return t.member == q })
		m.beginLineReview(before)
	}
	if next == nil {
		m.note("a member leaves while it has a full target", len(q.fullTargets) > 0)
	} else if q.count("leased") > 0 {
		m.note("a queue joins with running jobs while groups wait", next.hasGroupLines())
		m.beginLineReview(next)
	}
}

// isNeededLimiter reports whether a queue is a limiter that cannot be deleted.
func (m *model) isNeededLimiter(l *modelQueue) bool {
	m.note("lines of former members keep a limiter", len(m.membersOf(l)) == 0 && l.hasGroupLines())
	return len(m.membersOf(l)) > 0 || l.hasGroupLines()
}

func (q *modelQueue) hasGroupLines() bool {
	return slices.ContainsFunc(sortedKeys(q.groupRates), func(group string) bool { return len(q.line(group)) > 0 })
}

// beginLineReview lets a timer look at the line of each group. l can be nil.
func (m *model) beginLineReview(l *modelQueue) {
	if l != nil && l.hasGroupLines() {
		l.reviewFrom = 1
		m.wakeBy(l, "group rates", m.now)
	}
}

// countIn counts the jobs of a group in a place, or all jobs there.
func (q *modelQueue) countIn(group, place string) (n int) {
	for _, x := range q.messages {
		if x.place == place && (group == wholeLimiter || x.group == group) {
			n++
		}
	}
	return n
}

// queuestate.FreeRoom returns how many more jobs a limiter allows, and the name of the limit if there are none.
func (m *model) freeRoom(l *modelQueue, group string) (jobs int, limit string) {
	leased := 0
	for _, q := range m.membersOf(l) {
		leased += q.countIn(group, "leased")
	}
	leases, starts := int(cmp.Or(l.settings.MaxLeased, limits.MaxLeasesPerQueue))-leased, m.allowed(l)
	if rate := int(l.settings.MaxPerSecond); rate > 0 { // an eighth in each tenth of a second
		starts = min(starts, (rate+7)/8-l.switches.rate.used(m.now+900))
	}
	isPaused, names := l.pause != nil, []string{errcode.BlockedByJobPause, errcode.BlockedByLeases, errcode.BlockedByRate}
	if group != wholeLimiter {
		used := cmp.Or(l.groupRates[group], &modelGroupRate{}).deliveries.used(m.now, l.periodMS())
		leases = int(cmp.Or(l.settings.MaxLeasedPerGroup, limits.MaxLeasesPerQueue)) - leased
		starts = int(cmp.Or(l.settings.MaxPerPeriodPerGroup, limits.MaxLeasesPerQueue)) - used
		isPaused, names = l.isPaused(group), []string{errcode.BlockedByGroupPause, errcode.BlockedByGroupLeases, errcode.BlockedByGroupRate}
	} else if l.settings.Paused != 0 {
		return 0, errcode.BlockedByQueuePause
	}
	if i := slices.Index([]bool{isPaused, leases <= 0, starts <= 0}, true); i >= 0 {
		return 0, names[i]
	}
	return min(leases, starts), ""
}

// line returns the tickets of a limiter for a group, oldest first.
func (q *modelQueue) line(group string) []*modelTicket {
	if group == wholeLimiter {
		return q.tickets
	}
	return cmp.Or(q.groupRates[group], &modelGroupRate{}).tickets
}

func (q *modelQueue) ticketOf(group string, member *modelQueue) *modelTicket {
	for _, t := range q.line(group) {
		if t.member == member {
			return t
		}
	}
	return nil
}

func (m *model) setLine(l *modelQueue, group string, tickets []*modelTicket) {
	if group == wholeLimiter {
		l.tickets = tickets
		return
	}
	l.groupRates[group] = cmp.Or(l.groupRates[group], &modelGroupRate{})
	l.groupRates[group].tickets = tickets
	m.lookAtGroup(l, group)
}

func (m *model) dropTickets(l *modelQueue, group string, these func(*modelTicket) bool) {
	if slices.ContainsFunc(l.line(group), these) {
		m.setLine(l, group, slices.DeleteFunc(slices.Clone(l.line(group)), these))
	}
}

// share deals the free room like cards to the present tickets and to q, and returns what q gets.
func (m *model) share(l *modelQueue, group string, q *modelQueue) (jobs int) {
	var players []*modelQueue
	for _, t := range l.line(group) {
		if t.isPresent() || t.member == q {
			players = append(players, t.member)
		}
	}
	if !slices.Contains(players, q) {
		players = append(players, q)
	}
	free, _ := m.freeRoom(l, group)
	for card := range min(free, 2_000*len(players)) { // no receive asks for more
		if players[card%len(players)] == q {
			jobs++
		}
	}
	return jobs
}

// refuse gives a member a ticket, or makes its ticket present again.
func (m *model) refuse(l *modelQueue, group string, q *modelQueue) {
	free, limit := m.freeRoom(l, group)
	m.note("a limiter refuses a member at max_leased", limit == errcode.BlockedByLeases)
	m.note("a limiter refuses a member at its rate", limit == errcode.BlockedByRate)
	m.note("a limiter refuses a member in a job's pause", limit == errcode.BlockedByJobPause)
	m.note("a limiter refuses a group at its leases", limit == errcode.BlockedByGroupLeases)
	m.note("a limiter refuses a group at its rate", limit == errcode.BlockedByGroupRate)
	m.note("a limiter refuses a paused group", limit == errcode.BlockedByGroupPause)
	m.note("a limiter keeps its room for another member", free > 0 && group == wholeLimiter)
	m.note("a limiter keeps a group for another member", free > 0 && group != wholeLimiter)
	tickets := l.line(group)
	if t := l.ticketOf(group, q); t != nil {
		m.note("an absent member is refused again", t.absent)
		t.absent, t.turnEndMS = false, 0
	} else {
		tickets = append(tickets, &modelTicket{member: q})
	}
	m.setLine(l, group, tickets)
}

// askLimiter returns how many jobs a receive can take from a queue, as far as a whole limiter decides.
func (m *model) askLimiter(q *modelQueue) int {
	l := m.limiterOf(q)
	if l == nil {
		return limits.MaxLeasesPerQueue
	}
	share := m.share(l, wholeLimiter, q)
	if share == 0 && m.ownDeliverable(q) > 0 {
		m.refuse(l, wholeLimiter, q)
	}
	return share
}

// takesShare reports whether a limiter lets a receive deliver x. left has the rest of each group's share.
func (m *model) takesShare(q *modelQueue, x *modelMessage, left map[string]int) bool {
	l := m.limiterOf(q)
	if l == nil || x.group == "" {
		return true
	}
	if _, hasAsked := left[x.group]; !hasAsked {
		if left[x.group] = m.share(l, x.group, q); left[x.group] == 0 {
			m.refuse(l, x.group, q)
			q.waits[x.group] = true
			q.claim = cmp.Or(q.claim, x.group)
		} else {
			m.dropTickets(l, x.group, func(t *modelTicket) bool { return t.member == q })
		}
	}
	left[x.group]--
	return left[x.group] >= 0
}

// releaseClaim makes the ticket of the claimed group absent.
func (m *model) releaseClaim(q *modelQueue) {
	l := m.limiterOf(q)
	if l == nil || q.claim == "" {
		return
	}
	if t := l.ticketOf(q.claim, q); t.isPresent() {
		m.note("a stopped member releases its claim", q.isStopped())
		t.absent, t.turnEndMS = true, 0
		q.setWaits(q.claim, false)
		m.lookAtGroup(l, q.claim)
	}
	q.claim = ""
}

// allowTurns runs after a receive that had room for more jobs.
func (m *model) allowTurns(q *modelQueue, jobs int) {
	if m.limiterOf(q) != nil {
		q.turnsLeft = min(jobs, len(q.waits))
	}
}

func (q *modelQueue) isStopped() bool { return q.settings.Paused != 0 || q.waitsForTargets() }

// withoutUnusableTickets drops each ticket that is due for a turn of a group which its member cannot use.
// It leaves the timer of the line to its caller.
func (m *model) withoutUnusableTickets(l *modelQueue, group string) (changed bool) {
	for _, t := range slices.Clone(l.line(group)) {
		switch q := t.member; {
		case !t.isWaiting() || m.share(l, group, q) == 0:
		case q.isStopped() || q.turnsLeft == 0 && q.claim != group:
			m.note("a member gets no turn that it cannot use", true)
			l.groupRates[group].tickets = slices.DeleteFunc(l.line(group), func(o *modelTicket) bool { return o == t })
			q.setWaits(group, false)
			changed = true
		case q.claim == group:
			q.turnsLeft = max(0, q.turnsLeft-1)
		default:
			q.turnsLeft, t.lapses = q.turnsLeft-1, 0
		}
	}
	return changed
}

func (m *model) countForLimiter(q *modelQueue, x *modelMessage) {
	if l := m.limiterOf(q); l != nil {
		m.note("a limiter counts a job that resumes", x.resumes && l.hasRate())
		m.note("a member uses its turn", l.ticketOf(wholeLimiter, q).isPresent())
		m.dropTickets(l, wholeLimiter, func(t *modelTicket) bool { return t.member == q })
		m.countRate(l)
		m.countGroupRate(l, x.group)
	}
}

// endGroupWait runs when x changes its place or leaves. A group without another ready job stops waiting.
func (q *modelQueue) endGroupWait(x *modelMessage) {
	isOther := func(o *modelMessage) bool { return o != x && o.group == x.group && o.place == "ready" }
	if q.waits[x.group] && !slices.ContainsFunc(q.messages, isOther) {
		delete(q.waits, x.group)
	}
}

// reviewLimiters runs after the timers and after each command. A line whose timer is late keeps its turns.
func (m *model) reviewLimiters() {
	limiters := slices.DeleteFunc(sortedKeys(m.queues), func(name string) bool { return !m.queues[name].isLimiter() })
	for _, name := range limiters {
		for _, q := range m.membersOf(m.queues[name]) {
			if q.isStopped() {
				m.releaseClaim(q)
			}
		}
		groups := sortedKeys(m.queues[name].groupRates)
		slices.SortFunc(groups, func(a, b string) int { return cmp.Compare(jobstate.HashOfGroup(a), jobstate.HashOfGroup(b)) })
		for _, group := range groups {
			m.reviewGroupLine(m.queues[name], group)
		}
	}
	for _, name := range limiters {
		l := m.queues[name]
		m.dropTickets(l, wholeLimiter, func(t *modelTicket) bool { return m.ownDeliverable(t.member) == 0 })
		if due := l.timers["rate"]; due != 0 && due <= m.now {
			m.note("the timer of a line is late", len(l.tickets) > 0)
			continue
		}
		m.giveTurns(l, wholeLimiter)
		if at := m.nextChange(l, wholeLimiter); at != 0 {
			m.wakeBy(l, "rate", at)
		}
	}
}

func (m *model) reviewGroupLine(l *modelQueue, group string) {
	if l.reviewFrom != 0 && jobstate.HashOfGroup(group) >= l.reviewFrom {
		return
	}
	m.dropTickets(l, group, func(t *modelTicket) bool { return t.member.countIn(group, "ready") == 0 })
	if len(l.line(group)) > 0 && l.groupRates[group].dueMS > m.now && m.giveTurns(l, group) {
		m.lookAtGroup(l, group)
	}
}

// recheckLine is what the timer of beginLineReview does for one group.
func (m *model) recheckLine(l *modelQueue, group string) {
	m.dropTickets(l, group, func(t *modelTicket) bool {
		q := t.member
		isMember := m.nameOf(q) != "" && m.limiterOf(q) == l
		m.note("a review releases the group of a former member", !isMember && q.waits[group])
		m.note("a review drops the ticket of purged jobs", isMember && q.countIn(group, "ready") == 0)
		q.setWaits(group, isMember && t.isWaiting())
		return !isMember || q.countIn(group, "ready") == 0
	})
}

func (q *modelQueue) setWaits(group string, waits bool) {
	if delete(q.waits, group); waits && q.countIn(group, "ready") > 0 {
		q.waits[group] = true
	}
}

// GiveTurns ends the turns whose time is over, and gives one to each ticket with a share.
func (m *model) giveTurns(l *modelQueue, group string) (changed bool) {
	beginTurn := func(t *modelTicket) {
		m.note("a member that has missed a turn gets a long one", t.lapses > 0)
		t.turnEndMS = m.now + []int64{1_000, 60_000}[min(t.lapses, 1)]
	}
	for _, t := range l.line(group) {
		if t.turnEndMS == 0 || t.turnEndMS > m.now {
			continue
		}
		isExcused := t.member.claim == group && l.settings.Paused == 0 && l.pause == nil
		if changed = true; group != wholeLimiter && l.ticketOf(wholeLimiter, t.member).isPresent() && isExcused {
			m.note("the turn of a group lasts while its member waits for the limiter", true)
			t.turnEndMS = m.now + 60_000
		} else {
			m.note("a turn lapses", group == wholeLimiter)
			m.note("the turn of a group lapses", group != wholeLimiter)
			t.absent, t.turnEndMS, t.lapses = true, 0, t.lapses+1
		}
	}
	if group != wholeLimiter && m.withoutUnusableTickets(l, group) {
		changed = true
	}
	for _, t := range l.line(group) {
		hasShare := m.share(l, group, t.member) > 0
		if t.absent || hasShare == (t.turnEndMS != 0) {
			continue
		}
		m.note("a ticket loses its turn", !hasShare)
		if changed, t.turnEndMS = true, 0; hasShare {
			beginTurn(t)
		}
		if group != wholeLimiter {
			t.member.setWaits(group, !hasShare)
		}
	}
	return changed
}

// nextChange returns when a turn ends, or when a delivery stops counting while a ticket waits. 0 means never.
func (m *model) nextChange(l *modelQueue, group string) int64 {
	var times []int64
	for _, t := range l.line(group) {
		times = append(times, t.turnEndMS)
	}
	if slices.ContainsFunc(l.line(group), (*modelTicket).isWaiting) {
		deliveries := l.inPeriod
		if group != wholeLimiter {
			deliveries = l.groupRates[group].deliveries
		}
		for _, at := range deliveries {
			times = append(times, at+l.periodMS())
		}
		for _, e := range l.switches.rate {
			if group == wholeLimiter {
				times = append(times, e.untilMS, e.untilMS-900)
			}
		}
	}
	if times = slices.DeleteFunc(times, func(at int64) bool { return at <= m.now }); len(times) == 0 {
		return 0
	}
	return slices.Min(times)
}

// adviseMissingGroup warns of a done job to which no limit of its limiter has applied.
func (m *model) adviseMissingGroup(q *modelQueue, x *modelMessage, how string) {
	if l := m.limiterOf(q); l != nil && how == "done" && x.group == "" {
		o := l.settings
		limitsAll := o.MaxPerSecond+o.MaxPerPeriod > 0 || o.MaxLeased%limits.MaxLeasesPerQueue > 0
		m.advise(!limitsAll && o.MaxLeasedPerGroup+uint64(o.MaxPerPeriodPerGroup) > 0, errcode.WarnLimiterNeedsGroup, m.nameOf(l))
	}
}
