package replica

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// configurationTimeout applies to one change of the Raft configuration.
const configurationTimeout = 5 * time.Second

// Member is a node in the Raft configuration.
type Member struct {
	ID    string // Raft server ID
	Voter bool
}

func membersOf(servers []raft.Server) []Member {
	members := make([]Member, 0, len(servers))
	for _, s := range servers {
		members = append(members, Member{ID: string(s.ID), Voter: s.Suffrage == raft.Voter})
	}
	return members
}

// Members returns the members of the latest configuration, which may not be committed yet.
func (r *Replica) Members() []Member {
	future := r.raft.GetConfiguration()
	if future.Error() != nil { // raft was shut down
		return nil
	}
	return membersOf(future.Configuration().Servers)
}

// Applied returns the IDs of the members in the latest applied configuration, and the index of its log entry.
func (r *Replica) Applied() (index uint64, members []Member) {
	p := r.fsm.Position()
	return p.ConfigurationIndex, membersOf(p.Configuration.Servers)
}

// Voters returns the IDs of the voters in the latest configuration.
func (r *Replica) Voters() []string {
	var ids []string
	for _, m := range r.Members() {
		if m.Voter {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// Has reports whether the latest configuration contains a node.
func (r *Replica) Has(id string) bool {
	return slices.ContainsFunc(r.Members(), func(m Member) bool { return m.ID == id })
}

// Configuration is the applied Raft configuration with the index of its log entry. Raft rejects a
// change if the index is not the current one. raft.GetConfiguration always returns index 0, which
// disables this check.
type Configuration struct {
	Members []Member
	index   uint64
	l       *Leadership
}

// LockConfiguration returns the configuration. Nobody else changes it until Unlock.
func (l *Leadership) LockConfiguration() *Configuration {
	l.changing.Lock()
	return l.configuration()
}

// Unlock allows other changes.
func (c *Configuration) Unlock() { c.l.changing.Unlock() }

func (l *Leadership) configuration() *Configuration {
	p := l.r.fsm.Position()
	return &Configuration{Members: membersOf(p.Configuration.Servers), index: p.ConfigurationIndex, l: l}
}

// Find returns the member with this ID.
func (c *Configuration) Find(id string) (m Member, ok bool) {
	i := slices.IndexFunc(c.Members, func(m Member) bool { return m.ID == id })
	if i < 0 {
		return Member{}, false
	}
	return c.Members[i], true
}

// change waits for a change and updates the index, so that another change can follow.
func (c *Configuration) change(made raft.IndexFuture) *errcode.Error {
	if err := c.l.wait(made); err != nil {
		return translate(err)
	}
	c.index = made.Index()
	return nil
}

// Remove removes a member.
func (c *Configuration) Remove(id string) *errcode.Error {
	return c.change(c.l.r.raft.RemoveServer(raft.ServerID(id), c.index, configurationTimeout))
}

// AddNonvoter adds a member without a vote.
func (c *Configuration) AddNonvoter(id string) *errcode.Error {
	return c.change(c.l.r.raft.AddNonvoter(raft.ServerID(id), raft.ServerAddress(id), c.index, configurationTimeout))
}

// AddVoter gives a member a vote.
func (c *Configuration) AddVoter(id string) *errcode.Error {
	return c.change(c.l.r.raft.AddVoter(raft.ServerID(id), raft.ServerAddress(id), c.index, configurationTimeout))
}
