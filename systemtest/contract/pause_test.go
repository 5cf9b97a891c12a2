//go:build system

package contract

import (
	"fmt"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	hourSeconds = 3600

	// After this many fast jobs, a worker has prefetched others.
	warmUpJobs = 30
)

// Rule 15.
func TestSystemWorkerPauses(t *testing.T) {
	t.Parallel()
	runLibraryChecks(t,
		check{name: "a pause ends by itself, and uses no attempt", run: pauseEndsByItself},
		check{name: "a delay of 0 pauses, too", run: shortestPause},
		check{name: "other workers wait too", run: pauseHoldsOtherWorkers},
		check{name: "last attempts, steps and nested errors", run: pauseComesFromAnyFailure},
	)
}

// Each worker has a queue that it pauses, and another one in which it pauses a group. Only the jobs
// that already run can get a 429.
func TestSystemWorkerPauseOutlivesLeader(t *testing.T) {
	t.Parallel()
	const jobs, slots = 2 * warmUpJobs, 2
	type paused struct {
		whole, grouped     *scene
		wholeAPI, groupAPI *limitedAPI
	}
	c := startCluster(t, 3)
	var all []paused
	for _, v := range variants() {
		if !v.isLibrary {
			continue
		}
		s := newScene(t, c, v)
		s.create(client.QueueSettings{})
		p := paused{s, s.another(client.QueueSettings{}),
			s.limitedAPI(warmUpJobs, hourSeconds), s.limitedAPI(warmUpJobs, hourSeconds)}
		s.allow("receive", p.grouped)
		s.send(repeated("job", jobs, p.wholeAPI.ask("queue", "snooze"))...)
		p.grouped.sendInGroup("limited", repeated("limited", jobs, p.groupAPI.ask("group", "snooze"))...)
		s.start(options{slots: slots, visibility: 300, more: []*scene{p.grouped}})
		p.whole.pauses()
		p.grouped.pauses()
		all = append(all, p)
	}
	onlyOtherGroupsRun := func(group string) {
		for _, p := range all {
			p.grouped.sendInGroup(group, short(group, 10)...)
			for _, s := range []*scene{p.grouped, p.whole} {
				s.leaves(jobs - warmUpJobs)
				s.pauses()
			}
		}
	}
	onlyOtherGroupsRun("before")
	refused := map[*scene]int64{}
	for _, p := range all {
		refused[p.whole] = p.whole.wasRefused(p.wholeAPI, slots)
		refused[p.grouped] = p.grouped.wasRefused(p.groupAPI, slots)
	}
	leader, err := c.WaitLeader(t.Context())
	must(t, err)
	must(t, leader.Kill())
	onlyOtherGroupsRun("after")

	for _, p := range all {
		for s, api := range map[*scene]*limitedAPI{p.whole: p.wholeAPI, p.grouped: p.groupAPI} {
			api.reopen()
			s.liftPauses()
			s.leaves(s.wasRefused(api, int(refused[s]))) // these keep their own delay
		}
	}
}

func pauseEndsByItself(s *scene) {
	const slots = 2
	api := s.limitedAPI(warmUpJobs, 2)
	s.createForSteps(2)
	jobs := repeated("job", 2*warmUpJobs, api.ask("queue", "snooze"))
	s.send(jobs...)
	s.start(options{slots: slots})
	s.leaves(0)
	s.wasRefused(api, slots)
	for _, body := range jobs {
		if m := s.message(nameOf(body)); m.State != client.Done || m.Attempts != 1 {
			s.Errorf("job %s is %s after %d attempts", nameOf(body), m.State, m.Attempts)
		}
	}
}

func shortestPause(s *scene) {
	api := s.limitedAPI(-1, 0)
	api.until = time.Now().Add(time.Hour)
	s.createForSteps(2)
	s.send("job " + api.ask("queue", "snooze"))
	s.start(options{})
	s.pauses()
	api.reopen()
	s.ends("job", 0)
}

func pauseHoldsOtherWorkers(s *scene) {
	const jobs = 300
	api := s.limitedAPI(0, hourSeconds)
	s.create(client.QueueSettings{})
	s.send(s.waiting("running"))
	s.start(options{})
	s.begins("running")
	s.send(repeated("job", jobs, api.ask("queue", "snooze"))...)
	s.start(options{})
	within(s.T, nodes.Timeout, "only the running job is leased in the paused queue", func() bool {
		q := s.details()
		return q.Pause != nil && q.Leased == 1
	})
	s.release()
	s.leaves(jobs)
	s.pauses()
	s.ranOnce("running")
	s.wasRefused(api, 1)
}

// Each job is in its last attempt. The job behind it runs only when the pause is lifted.
func pauseComesFromAnyFailure(s *scene) {
	api := s.limitedAPI(0, hourSeconds)
	fails := api.ask("queue", "fail")
	s.createForSteps(1)
	s.start(options{})
	for _, job := range []struct {
		body string
		end  client.State
	}{
		{"plain " + fails, client.Dead},
		{"nested " + api.ask("queue", "nested"), client.Dead},
		{flow("uncaught", step("ask", fails)), client.Dead},
		{flow("caught", try(step("ask", fails).with("attempts", 1))), client.Done},
		{flow("snoozed", step("ask", api.ask("queue", "snooze"))), client.Delayed},
	} {
		name := nameOf(job.body)
		s.send(job.body, name+"-next ok")
		within(s.T, nodes.Timeout, fmt.Sprint("job ", name, " is ", job.end), func() bool {
			return s.message(name).State == job.end
		})
		if pause := s.details().Pause; pause == nil || pause.Job != s.ids[name] {
			s.Fatalf("after the end of job %s, the pause is %+v", name, pause)
		}
		s.pauses()
		s.isUnused(name + "-next")
		s.liftPauses()
		s.ends(name+"-next", 0)
	}
}

// repeated returns the bodies of n jobs with the same action.
func repeated(prefix string, n int, action string) (bodies []string) {
	for i := range n {
		bodies = append(bodies, fmt.Sprintf("%s%d %s", prefix, i, action))
	}
	return bodies
}

// pauses waits until the queue or one of its groups is paused, and the workers hold no job.
func (s *scene) pauses() {
	s.Helper()
	within(s.T, nodes.Timeout, fmt.Sprintf("%s: %s pauses", s.variant, s.queue), func() bool {
		q := s.details()
		return (q.Pause != nil || q.PausedGroups > 0) && q.Leased == 0
	})
}

func (s *scene) liftPauses() {
	s.Helper()
	_, err := s.admin.UpdateQueue(s.Context(), s.queue, client.QueueUpdate{LiftPauses: new(true)})
	must(s.T, err)
}
