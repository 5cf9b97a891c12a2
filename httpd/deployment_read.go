package httpd

import (
	"context"
	"encoding/json/v2"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/plan"
)

// clusterReader collects what a plan needs, with the rights of the caller.
type clusterReader struct {
	*deployment
	mu   sync.Mutex // guards the maps of live
	live plan.Cluster
}

func (d *deployment) read(ctx context.Context) (*plan.Cluster, error) {
	c := &clusterReader{deployment: d}
	c.live = plan.Cluster{Queues: map[string]*plan.LiveQueue{}, Hidden: map[string]bool{}, Schedules: map[string]*plan.Schedule{}}
	for _, read := range []func(context.Context) error{c.readRights, c.readApps, c.readQueues, c.readSchedules} {
		if err := read(ctx); err != nil {
			return nil, err
		}
	}
	return &c.live, nil
}

func (c *clusterReader) readRights(ctx context.Context) error {
	result, err := c.request.caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{}}})
	c.live.Can = result.GetCaller().GetCan()
	return err
}

// readApps reads most queues of an App with one query.
func (c *clusterReader) readApps(ctx context.Context) error {
	for _, app := range c.declared.Apps() {
		page := &fsmpb.ListQueues{Tag: &fsmpb.Tag{Name: plan.AppTag, Value: app}, Details: true, Limit: maxPage}
		if c.declared.Mode == plan.Send { // a sender needs no undeclared queues, so it spares the leader a scan of all
			page.Prefix = plan.Prefix(app)
		}
		for more := true; more; {
			result, err := c.request.caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListQueues{ListQueues: page}})
			if err != nil {
				return err
			}
			for _, q := range result.GetQueues().GetQueues() {
				page.After = q.GetName()
				if err := c.addQueue(q); err != nil {
					return err
				}
			}
			more = result.GetQueues().GetMore()
		}
	}
	return nil
}

func (c *clusterReader) readQueues(ctx context.Context) error {
	missing := map[string]bool{}
	for _, q := range c.declared.Queues {
		deadLetters, _ := q.Settings["dead_letter_queue"].(string)
		missing[q.Name], missing[deadLetters] = c.live.Queues[q.Name] == nil, deadLetters != "" && c.live.Queues[deadLetters] == nil
	}
	for _, name := range c.declared.Remote {
		missing[name] = missing[name] || c.declared.Mode != plan.Send && c.live.Queues[name] == nil
	}
	return readEach(ctx, missing, func(ctx context.Context, name string) error {
		result, err := c.request.caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: name}}})
		switch {
		case err == nil:
			return c.addQueue(result.GetQueue())
		case fsm.HasCode(err, fsm.CodeForbidden):
			c.mu.Lock()
			defer c.mu.Unlock()
			c.live.Hidden[name] = true
		case !fsm.HasCode(err, fsm.CodeQueueNotFound):
			return err
		}
		return nil
	})
}

func (c *clusterReader) addQueue(q *fsmpb.QueueInfo) error {
	var live plan.LiveQueue
	err := json.Unmarshal(jsonOf(queueDetails{info: q}), &live)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.live.Queues[q.GetName()] = &live
	return err
}

// readSchedules reads the declared schedules, and those with the names of their queues. Only a sync also looks for others,
// because a cluster can have thousands.
func (c *clusterReader) readSchedules(ctx context.Context) error {
	mode := c.declared.Mode
	if mode == plan.Create || mode == plan.Send {
		return nil
	}
	names := map[string]bool{}
	for name, q := range c.live.Queues {
		names[name] = q.NeededBy.Schedules > 0
	}
	for _, s := range c.declared.Schedules {
		names[s.Name] = true
	}
	err := readEach(ctx, names, func(ctx context.Context, name string) error {
		s, err := readSchedule(ctx, c.request.caller.Read, name)
		if fsm.HasCode(err, fsm.CodeScheduleNotFound) {
			return nil
		} else if err != nil {
			return err
		}
		return c.addSchedule(s)
	})
	if err != nil || mode == plan.Work || !c.hasUnreadSchedules() {
		return err
	}
	page := &fsmpb.ListSchedules{Limit: maxPage}
	for more := true; more; {
		result, err := c.request.caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListSchedules{ListSchedules: page}})
		if err != nil {
			return err
		}
		for _, s := range result.GetSchedules().GetSchedules() {
			if page.After = s.GetName(); c.live.Queues[s.GetQueue()] != nil {
				if err := c.addSchedule(s); err != nil {
					return err
				}
			}
		}
		more = result.GetSchedules().GetMore()
	}
	return nil
}

func (c *clusterReader) hasUnreadSchedules() bool {
	unread := int64(0)
	for _, q := range c.live.Queues {
		unread += q.NeededBy.Schedules
	}
	for _, s := range c.live.Schedules {
		if c.live.Queues[s.Queue] != nil {
			unread--
		}
	}
	return unread > 0
}

func (c *clusterReader) addSchedule(s *fsmpb.Schedule) error {
	view, err := viewOfSchedule(s)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.live.Schedules[view.Name] = &plan.Schedule{
		Name: view.Name, Queue: view.Queue, Cron: view.Cron, TimeZone: view.TimeZone, Message: jsonOf(view.Message), Paused: view.Paused,
	}
	return err
}

// readEach calls read for the names that are true, several at a time.
func readEach(ctx context.Context, names map[string]bool, read func(context.Context, string) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(deploymentRequests)
	for name, isWanted := range names {
		if isWanted {
			group.Go(func() error { return read(ctx, name) })
		}
	}
	return group.Wait()
}
