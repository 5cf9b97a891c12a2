package console

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

// lanes shows periods of time, with a lane for each state of a message or for each node.
type lanes struct {
	Lanes []lane
	Joins []join
	Axis  []tick

	from, to time.Time
}

type lane struct {
	Name string
	Bars []bar
}

type bar struct {
	Class, Label string
	Left, Width  float64 // percent
}

// join connects two lanes.
type join struct {
	Left         float64
	Upper, Lower int
}

func newLanes(from, to time.Time, names ...string) *lanes {
	l := &lanes{from: from, to: to, Axis: timeAxis(from, to)}
	for _, name := range names {
		l.Lanes = append(l.Lanes, lane{Name: name})
	}
	return l
}

func (l *lanes) at(ms int64) float64 { return position(time.UnixMilli(ms), l.from, l.to) }

func (l *lanes) add(lane int, class, label string, fromMS, toMS int64) {
	if toMS < l.from.UnixMilli() {
		return
	}
	b := bar{class, label, l.at(fromMS), max(0, l.at(toMS)-l.at(fromMS))}
	if b.Width < 2 {
		b.Label = ""
	}
	l.Lanes[lane].Bars = append(l.Lanes[lane].Bars, b)
}

func journey(p *page) (any, error) {
	if err := p.openQueue(); err != nil {
		return nil, err
	}
	m, err := p.Queue.message(p.Query.Get("id"))
	if number, ok := jobid.Parse(p.Query.Get("id")); ok && m == nil && err == nil {
		m, err = p.locate(number)
	}
	if m == nil {
		return nil, err
	}
	output, outputErr := m.newestOutput()
	if m.MovedTo() != "" { // the content may be gone
		return map[string]any{"Moved": m, "Output": output}, outputErr
	}
	sender, err := p.senderOf(m.Message.Sender)
	// A record has the time of the first request that it counts, which can be a minute earlier.
	byHand, auditErr := p.searchAudit(auditFilter{Job: m.Number, SinceMS: m.Message.SentMs - time.Minute.Milliseconds()})
	death := p.deathOf(m)
	steps, end := m.steps(sender, death), p.Now.UnixMilli()
	states := []string{"delayed", "ready", "leased", "dead"}
	if m.State == fsmpb.MessageState_DEAD || m.IsFinished() { // the time since then would squeeze the attempts
		end = m.SinceMs + max(1, (m.SinceMs-m.Message.SentMs)/18)
	}
	if m.IsFinished() && (death != nil || slices.ContainsFunc(steps, func(s step) bool { return s.state == "dead" })) {
		states = append(states, m.StateName())
	} else if m.IsFinished() {
		states[3] = m.StateName()
	}
	l := newLanes(p.Time(m.Message.SentMs), p.Time(end), states...)
	for i, s := range steps {
		lane, class, until := slices.Index(states, s.state), "", end
		if i+1 < len(steps) {
			next := slices.Index(states, steps[i+1].state)
			until = steps[i+1].Ms
			l.Joins = append(l.Joins, join{l.at(until), min(lane, next), max(lane, next)})
		}
		if s.state == "leased" {
			class = "works"
		}
		l.add(lane, class, s.attempt, s.Ms, until)
	}
	return map[string]any{
		"Message": m, "Steps": steps, "Lanes": l, "Death": death, "Failure": m.leadingFailure(death),
		"Undoing": m.undoing(), "ByHand": byHand, "Output": output,
	}, cmp.Or(err, outputErr, auditErr)
}

// senderOf names who sent a message. Only admins may know the names of others.
func (p *page) senderOf(id uint64) (string, error) {
	unknown := fmt.Sprint("user or key ", id)
	switch {
	case id == 0:
		return "a schedule", nil
	case id == p.User.Id:
		return p.User.Name, nil
	case id >= 1<<62: // see access.SubjectID
		return "a caller of a trusted issuer", nil
	case p.Lacks("admin", "") != "":
		return unknown, nil
	}
	users, keys, err := p.usersAndKeys()
	if i := slices.IndexFunc(keys, func(k *fsmpb.APIKey) bool { return k.Id == id }); i >= 0 {
		return "key " + keys[i].Name, err
	}
	if i := slices.IndexFunc(users, func(u *fsmpb.User) bool { return u.Id == id }); i >= 0 {
		return users[i].Name, err
	}
	return unknown, err
}
