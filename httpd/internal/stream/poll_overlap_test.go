package stream

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
)

type nodeAtDistance struct {
	*cluster.Node
	distant bool
}

func (n nodeAtDistance) IsDistant() bool { return n.distant }

func TestOnlyBusySubscriptionsOverlapPolls(t *testing.T) {
	for name, change := range map[string]func(*subscription, *poll){
		"busy":            func(*subscription, *poll) {},
		"near nodes":      func(u *subscription, _ *poll) { u.st.hub.Node = nodeAtDistance{} },
		"one slot":        func(u *subscription, _ *poll) { u.slots = 1 },
		"one shared slot": func(u *subscription, _ *poll) { u.poolSlots = 1 },
		"scarce polls":    func(u *subscription, _ *poll) { u.st.hub.Polls.TryTake(1, 51) },
		"idle":            func(_ *subscription, p *poll) { p.received = nil },
		"rare jobs":       func(*subscription, *poll) { time.Sleep(time.Second) },
		"backlog":         func(_ *subscription, p *poll) { p.most = 1 },
		"limited queue":   func(_ *subscription, p *poll) { p.received.Limited = true },
		"last attempt":    func(_ *subscription, p *poll) { p.received.Deliveries[0].Confirm = true },
		"full load":       func(_ *subscription, p *poll) { p.received.Deliveries = slices.Repeat(p.received.Deliveries, 99) },
	} {
		synctest.Test(t, func(t *testing.T) {
			hub := NewHub(Options{Node: nodeAtDistance{distant: true}, Polls: quota.New(100)})
			u := &subscription{st: &stream{hub: hub}, slots: 4}
			p := &poll{most: 100, began: time.Now(), received: oneJob(1)}
			change(u, p)
			u.recent.add(p)
			if got := u.shouldOverlap(); got != (name == "busy") {
				t.Errorf("%s: overlaps is %t", name, got)
			}
		})
	}
}

func oneJob(deadlineMs int64) *fsmpb.ReceiveResult {
	return &fsmpb.ReceiveResult{Deliveries: []*fsmpb.Delivery{{DeadlineMs: deadlineMs}}}
}

// In each case, the newer poll has its job first, with the deadline 100.
func TestPollsFinishInTheOrderOfTheirLeases(t *testing.T) {
	for name, test := range map[string]struct {
		delay      time.Duration
		deadlineMs int64
		wantOlder  bool
	}{
		"same log entry":       {time.Millisecond, 100, true},
		"later log entry":      {time.Millisecond, 101, false},
		"no job for the older": {time.Hour, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			older := &poll{done: make(chan struct{}), received: oneJob(test.deadlineMs)}
			newer := &poll{done: make(chan struct{}), received: oneJob(100)}
			close(newer.done)
			defer time.AfterFunc(test.delay, func() { close(older.done) }).Stop()
			u := &subscription{polls: []*poll{older, newer}}
			if got := u.awaitPoll(nil) == older; got != test.wantOlder {
				t.Errorf("%s: the older poll is first: %t", name, got)
			}
		})
	}
}
