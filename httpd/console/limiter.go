package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

// membersRoute is the main page of a limiter.
const membersRoute = "/queue/members"

// IsLimiter reports whether the queue is a limiter.
func (q *queue) IsLimiter() bool { return q.Settings.GetLimiter() != 0 }

// ListedReady returns the ready jobs for the queue's row in a list. A limiter shows those of its
// members, which totals must not count again.
func (q *queue) ListedReady() uint64 {
	if q.IsLimiter() {
		return q.Limiter.GetReady()
	}
	return q.Ready
}

// ListedLeased is ListedReady for leased jobs.
func (q *queue) ListedLeased() uint64 {
	if q.IsLimiter() {
		return q.Limiter.GetLeased()
	}
	return q.Leased
}

// LimiterLink returns the address of the limiter of a member.
func (q *queue) LimiterLink() string { return link(membersRoute, "name", q.Settings.GetLimitedBy()) }

// waitsForLimiter reports whether a limiter holds back the ready jobs of a member. If only some
// groups wait, an idle worker shows that no other job can start.
func (q *queue) waitsForLimiter() bool {
	return !q.IsLimiter() && (q.Limiter.GetLimit() != "" || q.Limiter.GetWaitingGroups() > 0 && q.Idle > 0)
}

func (q *queue) hasPausedLimiter() bool {
	limit := q.Limiter.GetLimit()
	if limiter := q.page.Find(q.Settings.GetLimitedBy()); limiter != nil {
		limit = limiter.Limiter.GetLimit()
	}
	return !q.IsLimiter() && (limit == errcode.BlockedByQueuePause || limit == errcode.BlockedByJobPause)
}

func (q *queue) flagOfLimiter() flag {
	switch {
	case q.Settings.GetPaused() != 0:
		return isPaused
	case q.Pause != nil:
		return hasJobPause
	case q.PausedGroups > 0:
		return groupPaused
	case q.Limiter.GetLimit() != "":
		return isAtLimit
	}
	return isLimiter
}

// limitTexts say what the limits in fsmpb.LimiterInfo mean.
var limitTexts = map[string]string{
	errcode.BlockedByQueuePause:  "The limiter is paused.",
	errcode.BlockedByJobPause:    "A job has paused the limiter.",
	errcode.BlockedByLeases:      "The limiter is at its maximum of leased jobs.",
	errcode.BlockedByRate:        "The limiter has used up its rate.",
	errcode.BlockedByTurn:        "It is the turn of another member.",
	errcode.BlockedByMemberPause: "The member itself is paused.",
	errcode.BlockedByFullTarget:  "It waits for room in a queue to which its jobs send.",
}

// LimitText explains a limit of a limiter in one sentence.
func (*queue) LimitText(limit string) string { return cmp.Or(limitTexts[limit], limit) }

// pageOfLimiter returns where to go instead of a page that does not fit the queue, or an empty
// text. A limiter has only members and settings, and other queues have no members.
func (p *page) pageOfLimiter() string {
	q := p.Find(p.Query.Get("name"))
	isAboutQueue := strings.HasPrefix(p.Route+"/", "/queue/") || p.Route == "/send"
	if q == nil || !isAboutQueue || p.Route == "/queue/settings" || q.IsLimiter() == (p.Route == membersRoute) {
		return ""
	}
	return q.Link("")
}

// limiterMembers reads the limiter again, because lists of queues lack the members.
func limiterMembers(p *page) (any, error) {
	if err := p.openQueue(); err != nil {
		return nil, err
	}
	found, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: p.Queue.Name}}})
	if err != nil {
		return nil, err
	}
	members := found.GetQueue().GetLimiter().GetMembers()
	hidden := max(0, int(found.GetQueue().GetNeededBy().GetMembers())-len(members))
	return map[string]any{"Members": members, "Hidden": hidden}, nil
}

func createLimiter(a *action) error {
	a.Title, a.Button = "New limiter", "Create the limiter"
	a.Text = "A limiter stores nothing. Its limits apply to all its member queues together. You set them on the next page."
	name := a.ask(field{Name: "name", Label: "Name", Hint: "Letters, digits, dots, hyphens and underscores."})
	a.sends(http.MethodPost, "/v1/queues", object{"name": name, "limiter": true}, "queue", "create", name, "--limiter")
	a.done.Text, a.next = name+" is created", link("/queue/settings", "name", name)
	return nil
}

// addMember offers only queues without a limiter, so that nobody removes another limit by mistake.
func addMember(a *action) error {
	limiter, choice := a.in.Get("queue"), field{Name: "member", Label: "Queue"}
	for _, q := range a.page.Queues {
		canJoin := !q.IsLimiter() && !q.IsTopic() && q.Settings.GetLimitedBy() == ""
		if canJoin && rights.MayAllow(a.page.User.GetCan(), fsmpb.Verb_MANAGE, q.Name) {
			choice.Options = append(choice.Options, pair{q.Name, q.Name})
		}
	}
	if len(choice.Options) > 0 {
		slices.SortFunc(choice.Options, func(a, b pair) int { return strings.Compare(a.Name, b.Name) })
		choice.Value = choice.Options[0].Name
	} else if !a.in.Has(choice.Name) {
		return invalid("You manage no queue without a limiter. To change the limiter of a queue, open its settings.")
	}
	name := a.ask(choice)
	a.Title, a.Button, a.done.Text = "Add "+name+" to "+limiter+"?", "Add the queue", name+" is limited by "+limiter
	a.Text = "The queue shares the limits of the limiter with the other members. Its own limits still apply."
	a.sends(http.MethodPatch, apiPath("queues", name), object{"limited_by": limiter}, "queue", "update", name, "--limited-by", limiter)
	return nil
}

func deleteLimiter(a *action) error {
	name := a.in.Get("queue")
	a.Title, a.Button, a.Cancel, a.Danger = "Delete the limiter "+name+"?", "Delete "+name, "Keep it", true
	a.Text = "Only a limiter without members can be deleted. A queue leaves its limiter in its own settings."
	a.sends(http.MethodDelete, apiPath("queues", name), nil, "queue", "delete", name)
	a.done.Text, a.next = name+" is deleted", link("/queues")
	return nil
}
