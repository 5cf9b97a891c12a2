package httpd

import "testing"

func TestStreamWithTwoPolls(t *testing.T) {
	t.Parallel()
	runOnRealNode(t, []rigTest{
		{"credit", (*rig).creditOfTwoPolls},
		{"lowered credit", (*rig).loweredCreditOfTwoPolls},
		{"idle", (*rig).idleAfterTwoPolls},
		{"unsubscribe", (*rig).unsubscribeWithTwoPolls},
		{"draining", (*rig).drainingWithTwoPolls},
		{"deleted queue", (*rig).deletedQueueWithTwoPolls},
		{"full leader", (*rig).rejectedSecondPoll},
	})
}

// busyWorker returns a worker with ten free slots that has got single jobs until a condition held.
func (r *rig) busyWorker(condition func() bool) *peer {
	r.node.distant.Store(true)
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Slots":10}]}`)
	r.until("a second poll", func() bool {
		if condition() {
			return true
		}
		r.fill(1)
		p.expectJobs(len(p.jobs) + 1)
		p.send(`{"SetCredit":[{"Number":1,"Credit":%d}]}`, len(p.jobs)+10)
		p.roundTrip()
		return false
	})
	return p
}

func (r *rig) hasTwoPolls() bool {
	_, counted := r.server.polls.Usage()
	return r.node.open.Load() == 2 && counted == 2
}

// expectReady checks that another worker gets this many jobs, so that no poll has kept them.
func (r *rig) expectReady(jobs int) {
	p := r.dial()
	p.send(`{"Subscribe":[{"Number":1,$Q,"VisibilityTimeout":600,"Credit":100}]}`)
	p.expectJobs(jobs)
}

func (r *rig) creditOfTwoPolls() {
	p := r.busyWorker(r.hasTwoPolls)
	r.fill(30)
	p.expectJobs(len(p.jobs) + 10)
	r.expectReady(20)
}

func (r *rig) loweredCreditOfTwoPolls() {
	p := r.busyWorker(r.hasTwoPolls)
	p.send(`{"SetCredit":[{"Number":1,"Credit":%d}]}`, len(p.jobs)+1)
	p.roundTrip()
	r.fill(10)
	p.expectJobs(len(p.jobs) + 1)
	r.expectReady(9)
}

func (r *rig) idleAfterTwoPolls() {
	r.busyWorker(r.hasTwoPolls)
	r.until("one poll with all credit", func() bool {
		_, counted := r.server.polls.Usage()
		return counted == 1 && r.node.open.Load() == 1 && r.node.asked.Load() == 10
	})
}

func (r *rig) unsubscribeWithTwoPolls() {
	p := r.busyWorker(r.hasTwoPolls)
	before := len(p.jobs)
	p.send(`{"Unsubscribe":[{"Number":1}]}`)
	r.fill(20)
	p.expect(1, "")
	p.expectJobs(len(p.jobs))
	r.expectReady(20 - (len(p.jobs) - before))
}

func (r *rig) drainingWithTwoPolls() {
	p := r.busyWorker(r.hasTwoPolls)
	before := len(p.jobs)
	r.node.stopping.Store(true)
	r.fill(20)
	p.expectClose(4503, "")
	r.node.stopping.Store(false)
	r.expectReady(20 - (len(p.jobs) - before))
}

func (r *rig) deletedQueueWithTwoPolls() {
	p := r.busyWorker(r.hasTwoPolls)
	r.must("DELETE", "/v1/queues/"+r.queue, "")
	p.expect(1, "queue_not_found")
}

func (r *rig) rejectedSecondPoll() {
	r.node.onePoll.Store(true)
	p := r.busyWorker(func() bool { return !r.node.onePoll.Load() })
	r.fill(10)
	p.expectJobs(len(p.jobs) + 10)
}
