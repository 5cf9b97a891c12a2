package console

import (
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// health answers whether the cluster is safe.
type health struct {
	Class      string // ok, warn or bad
	Answer     []string
	Details    string // empty: all is well
	Up, Voters int
	LowDisks   []string
	Standbys   []string // a sentence for each standby that is down or lags
	Dots       []dot
}

// dot is a voter in the picture of the cluster, with the line to the next one.
type dot struct {
	X, Y float64
	Up   bool
	Next *dot
}

// Health sums up the view of this node.
func (p *page) Health() health {
	var h health
	for _, m := range p.Cluster.Members {
		if m.DiskLow {
			h.LowDisks = append(h.LowDisks, m.Name)
		}
		if problem := standbyProblem(m); problem != "" {
			h.Standbys = append(h.Standbys, problem)
		}
		if !m.Voter {
			continue
		}
		h.Voters, h.Dots = h.Voters+1, append(h.Dots, dot{Up: m.Up})
		switch {
		case m.Up:
			h.Up++
		case m.LastContactMs < 0:
			h.Details += m.Name + " has not responded. "
		default:
			h.Details += m.Name + " has not responded for " + span(time.Duration(m.LastContactMs)*time.Millisecond) + ". "
		}
	}
	for i := range h.Dots {
		sin, cos := math.Sincos(2 * math.Pi * float64(i) / float64(h.Voters))
		radius := 11 * float64(min(1, h.Voters-1))
		h.Dots[i].X, h.Dots[i].Y, h.Dots[i].Next = math.Round(16-radius*sin), math.Round(16-radius*cos), &h.Dots[(i+1)%h.Voters]
	}
	needed := h.Voters/2 + 1
	up, spare := fmt.Sprintf("%d of %s up", h.Up, count(h.Voters, "node")), "You can lose none."
	if tolerance := p.Cluster.FailureTolerance(); tolerance > 0 {
		spare = fmt.Sprintf("You can lose %d.", tolerance)
	}
	problems := strings.Join(append(p.Cluster.MemberProblems(), p.Cluster.ReadinessProblems()...), " ")
	switch {
	case h.Up < needed:
		h.Class, h.Answer = "bad", []string{"Stopped.", fmt.Sprintf("%s, %d are needed.", up, needed)}
		h.Details += "The cluster rejects writes, but nothing that it confirmed is lost. Start the missing nodes again."
	case p.Cluster.WritesStalled():
		h.Class, h.Answer = "bad", []string{"Stalled.", up + "."}
	case p.Stale:
		h.Class, h.Answer = "bad", []string{"No leader.", up + "."}
		h.Details += "Writes wait until the nodes have elected one."
	case h.Up < h.Voters:
		h.Class, h.Answer = "warn", []string{"Working.", up + ".", spare}
		h.Details += "When a node is back, it catches up by itself."
	case len(p.Cluster.ForeignPeers) > 0:
		h.Class, h.Answer = "bad", []string{"Several clusters.", up + "."}
	case p.Cluster.Paused:
		h.Class, h.Answer = "warn", []string{"Paused.", up + ".", spare}
	case p.Cluster.TimeAheadMs > 0:
		h.Class, h.Answer = "warn", []string{"Wrong time.", up + ".", spare}
	case problems != "":
		h.Class, h.Answer = "warn", []string{"Working.", up + ".", spare}
	default:
		h.Class, h.Answer = "ok", []string{"Healthy.", up + ".", spare}
	}
	h.Details = strings.TrimSpace(h.Details + " " + problems)
	if len(p.Cluster.ForeignPeers) > 0 {
		h.Details = strings.TrimSpace(h.Details + " " + p.Cluster.PeerProblem())
	}
	if p.Cluster.TimeAheadMs > 0 {
		h.Details = strings.TrimSpace(h.Details + " " + p.Cluster.TimeProblem())
	}
	return h
}

// standbyLag is the lag from which the console warns of a standby, as the alert does.
const standbyLag = 10 * time.Second

func standbyProblem(m cluster.MemberView) string {
	switch lag := time.Duration(m.LagSeconds * float64(time.Second)); {
	case m.Standby && !m.Up:
		return "The standby " + m.Name + " is down."
	case m.Standby && lag > standbyLag:
		return "The standby " + m.Name + " is " + span(lag) + " behind."
	}
	return ""
}

var clusterActions = strings.Fields("new_leader create_cluster join leave raise_level backup restore remove_member transfer_leadership rotate_keys resume_cluster")

func members(p *page) (any, error) {
	records, err := p.audit(&fsmpb.ListAudit{Limit: queryItems})
	events := slices.DeleteFunc(records, func(r record) bool { return !slices.Contains(clusterActions, r.Action) || r.Error != "" })
	var names, versions []string
	for _, m := range p.Cluster.Members {
		if names = append(names, m.Name); m.Version != "" && !slices.Contains(versions, m.Version) {
			versions = append(versions, m.Version)
		}
	}
	from, now := p.Now.Add(-time.Hour), p.Now.UnixMilli()
	if i := slices.IndexFunc(events, func(r record) bool { return r.Action == "create_cluster" }); i >= 0 && p.Since(events[i].TimeMs) < time.Hour {
		from = p.Time(events[i].TimeMs)
	}
	l := newLanes(from, p.Now, names...)
	lastSeen := make([]int64, len(names))
	for i, m := range p.Cluster.Members {
		if lastSeen[i] = now; !m.Up {
			lastSeen[i] -= max(0, m.LastContactMs)
			l.add(i, "gap", "", lastSeen[i], now)
		}
		if m.Started != nil {
			l.add(i, "ok", "", m.Started.UnixMilli(), lastSeen[i])
		}
	}
	until := now
	for _, change := range slices.Backward(p.Cluster.LeaderChanges) {
		if i := slices.IndexFunc(p.Cluster.Members, func(m cluster.MemberView) bool { return m.ID == change.ID }); i >= 0 {
			l.add(i, "works ok", "", change.At.UnixMilli(), min(until, lastSeen[i]))
		}
		until = change.At.UnixMilli()
	}
	data := map[string]any{"Lanes": l, "Events": first(10, events), "Versions": versions}
	isElection := func(r record) bool { return r.Action == "new_leader" || r.Action == "create_cluster" }
	if i := slices.IndexFunc(events, isElection); i >= 0 && events[i].Where == p.Cluster.Leader {
		data["LeaderSince"] = events[i].TimeMs
	}
	return data, err
}

// Clock says how far the clock of a member is from that of this node.
func (p *page) Clock(m cluster.MemberView) string {
	switch ms := float64(m.ClockDifferenceMs); {
	case ms > 0:
		return milliseconds(ms) + " ahead"
	case ms < 0:
		return milliseconds(-ms) + " behind"
	}
	return "0 ms"
}

func addNode(a *action) error {
	a.Title, a.Button = "Add a node", "Create a join token"
	a.Text = "A new node needs a join token. With 3 nodes you can lose 1, and with 5 you can lose 2. A node with the name of a lost one replaces it."
	a.sends(http.MethodPost, "/v1/cluster/join-tokens", nil, "cluster", "join-token", "create")
	a.finished = func(got *reply) {
		a.Text, a.Secret = "Run this on the new machine. The token expires in an hour.", "FASTQUEUE_JOIN_TOKEN="+shellWord(got.Token)+" \\\n  fastqueue join"
		for _, m := range a.page.Cluster.Members {
			if m.Up && !m.Standby {
				a.Secret += " " + shellWord(m.Cluster)
			}
		}
		if name := a.in.Get("name"); name != "" {
			a.Secret += " --node-name " + shellWord(name)
		}
		if slices.ContainsFunc(a.page.Cluster.Members, func(m cluster.MemberView) bool { return m.Standby && m.Name == a.in.Get("name") }) {
			a.Secret += " --standby"
		}
	}
	return nil
}

func transferLeadership(a *action) error {
	name := a.in.Get("name")
	a.Button, a.done.Text = "Make "+name+" the leader", name+" is the leader"
	a.Title, a.Text = a.Button+"?", "Requests wait for a moment while the leader changes."
	a.sends(http.MethodPost, "/v1/cluster/leader", object{"name": name}, "cluster", "transfer", name)
	return nil
}

func resumeCluster(a *action) error {
	a.Title, a.Button, a.done.Text = "Let jobs run again?", "Resume the cluster", "The cluster runs jobs again"
	a.Text = "Waits and retention periods that have run out end now. Any wait can have lost its signal, and its timeout, now or later, can " +
		"roll back an order that has shipped. So first check the waiting jobs, with a filter such as waits-for:approval. Queues and schedules that are paused themselves stay so."
	a.sends(http.MethodPost, "/v1/cluster/resume", nil, "cluster", "resume")
	return nil
}

func removeNode(a *action) error {
	name := a.in.Get("name")
	a.Title, a.Text = "Remove "+name+" from the cluster?", "To come back, it must join again with an empty data directory."
	a.Button, a.Cancel, a.Danger, a.Confirm, a.done.Text = "Remove "+name, "Keep it", true, name, name+" is removed"
	a.sends(http.MethodDelete, apiPath("cluster/members", name), nil, "cluster", "remove", name)
	return nil
}
