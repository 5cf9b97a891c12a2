package main

import (
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// converter turns old records into today's.
type converter struct {
	to      *fsm.Migration
	nowMs   int64
	queues  map[uint64]*oldQueue
	queue   *oldQueue           // of the next messages. Its counters say how many are still missing
	senders map[uint64][]uint64 // by user, the API keys that can have used an idempotency key
}

// convert adds all records to a new state.
func convert(next func() (record, error), to *fsm.Migration) error {
	c := converter{to: to, queues: map[uint64]*oldQueue{}, queue: &oldQueue{}, senders: map[uint64][]uint64{}}
	for {
		r, err := next()
		switch {
		case err != nil:
		case r.Cluster != nil:
			c.addCluster(r.Cluster)
		case r.User != nil:
			c.addUser(r.User)
		case r.APIKey != nil:
			c.addAPIKey(r.APIKey)
		case r.Queue != nil:
			err = c.addQueue(r.Queue)
		case r.Message != nil:
			c.addMessage(r.Message)
		case r.Send != nil:
			c.addSend(r.Send)
		case r.End:
			return c.checkQueue()
		}
		if err != nil {
			return err
		}
	}
}

func (c *converter) addCluster(old *oldCluster) {
	keys := &fsmpb.Keys{ReceiptKey: old.ReceiptKey}
	for _, k := range old.SigningKeys {
		keys.SigningKeys = append(keys.SigningKeys, &fsmpb.SigningKey{Id: k.ID, Secret: k.Secret})
	}
	for _, k := range old.JoinKeys {
		keys.JoinKeys = append(keys.JoinKeys, &fsmpb.JoinKey{Id: k.ID, Key: k.Secret, CreatedMs: k.CreatedMs})
	}
	c.nowMs = old.NowMs
	c.to.Begin(old.NowMs, old.NextID, keys)
}

func (c *converter) addUser(old *oldUser) {
	right := &fsmpb.Right{Verb: fsmpb.Verb_MANAGE, Pattern: fsm.AnyQueue}
	if old.Admin {
		right = &fsmpb.Right{Verb: fsmpb.Verb_ADMIN}
	}
	u := &fsmpb.User{Id: old.ID, Name: old.Name, PasswordHash: old.PasswordHash, Version: old.Version, Can: []*fsmpb.Right{right}, CreatedMs: old.CreatedMs}
	for _, l := range old.Logins {
		login := &fsmpb.TokenFamily{Id: l.ID, Generation: l.Current.Generation, RotatedMs: l.Current.RotatedMs}
		for _, r := range l.Recent {
			login.Recent = append(login.Recent, &fsmpb.Rotation{Generation: r.Generation, RotatedMs: r.RotatedMs})
		}
		u.Logins = append(u.Logins, login)
	}
	c.to.AddUser(u)
}

func (c *converter) addAPIKey(old *oldAPIKey) {
	c.to.AddAPIKey(&fsmpb.APIKey{
		Id: old.ID, Owner: old.UserName, CreatedBy: old.UserName, Name: old.Name, Hash: old.Hash, Hint: old.Hint,
		CreatedMs: old.CreatedMs, ExpiresMs: old.ExpiresMs, LastUsedMs: old.LastUsedMs,
	})
	if old.LastUsedMs+(time.Hour+fsm.ResultLifetime).Milliseconds() > c.nowMs { // LastUsedMs is the start of an hour
		c.senders[old.User] = append(c.senders[old.User], old.ID)
	}
}

func (c *converter) addQueue(old *oldQueue) error {
	if err := c.checkQueue(); err != nil {
		return err
	}
	c.queue, c.queues[old.ID] = old, old
	settings := &fsmpb.QueueSettings{}
	for _, s := range fsm.QueueSettings {
		s.Put(settings, s.Default)
	}
	settings.MaxLength, settings.VisibilityTimeoutS = old.MaxLength, old.VisibilityTimeoutS
	return c.to.AddQueue(&fsmpb.Queue{Id: old.ID, Name: old.Name, Settings: settings, CreatedMs: old.CreatedMs, ModifiedMs: old.CreatedMs}, old.NextSequence)
}

// checkQueue compares the messages of the latest queue with its record.
func (c *converter) checkQueue() error {
	if q := c.queue; q.Ready != 0 || q.Delayed != 0 || q.Leased != 0 {
		return fmt.Errorf("the old data is damaged: the queue %s lacks %d ready, %d delayed and %d leased messages. Nothing has changed. "+
			"Restore the directory from a copy, or migrate with the positions of the other nodes", q.Name, int64(q.Ready), int64(q.Delayed), int64(q.Leased))
	}
	return nil
}

func (c *converter) addMessage(old *oldMessage) {
	state, missing := fsmpb.MessageState_READY, &c.queue.Ready
	if old.Leased {
		state, missing = fsmpb.MessageState_LEASED, &c.queue.Leased
	} else if old.UntilMs != 0 {
		state, missing = fsmpb.MessageState_DELAYED, &c.queue.Delayed
	}
	*missing--
	c.to.AddMessage(fsm.MigratedMessage{
		Queue: c.queue.ID, Sequence: old.Sequence, Content: old.Content, SentMs: old.SentMs, State: state, UntilMs: old.UntilMs,
		Deliveries: old.Deliveries, Attempts: old.Attempts, FirstReceiveMs: old.FirstReceiveMs,
	})
}

// addSend stores a result for the user and for the API keys, because the old record does not say which of them has sent.
func (c *converter) addSend(old *oldSend) {
	q := c.queues[old.Queue]
	if q == nil { // deleted
		return
	}
	sent := &fsmpb.SendResult{Queue: q.ID, First: fsm.MigratedNumber(q.ID, old.First), Stored: old.Stored}
	if old.QueueFull {
		sent.Error = &fsmpb.Error{Code: fsm.CodeQueueFull, Count: q.MaxLength, Limit: q.MaxLength}
	}
	for _, sender := range append([]uint64{old.User}, c.senders[old.User]...) {
		c.to.AddSend(sender, old.BornMs, old.Name, old.RequestHash, sent)
	}
}
