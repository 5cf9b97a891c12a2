package main

import (
	"context"
	"time"
)

// settleTime is the pause in which the nodes of a new cluster with a proxy measure their distance.
const settleTime = 4 * time.Second

// delayable is a system whose nodes can reach each other through a delayProxy.
type delayable interface {
	// setRoundTrip takes effect at the next start. With 0, there is no proxy.
	setRoundTrip(time.Duration)
	currentProxy() *delayProxy
}

func (f *fastQueue) setRoundTrip(d time.Duration) { f.roundTrip = d }
func (f *fastQueue) currentProxy() *delayProxy    { return f.proxy }

func (n *natsCluster) setRoundTrip(d time.Duration) { n.roundTrip = d }
func (n *natsCluster) currentProxy() *delayProxy    { return n.proxy }

// isFastQueue is also true for the base.
func (c contender) isFastQueue() bool {
	_, ok := c.system.(*fastQueue)
	return ok
}

func (c contender) supports(s shape) bool {
	if _, ok := c.system.(delayable); s.apart && !ok {
		return false
	}
	return !s.oursOnly || c.isFastQueue()
}

// cluster returns the same name for shapes that can run on the same nodes, one after the other.
func (s shape) cluster() string {
	switch {
	case s.apart:
		return "zones"
	case s.library != "":
		return "libraries"
	case s.name == jobsMemory, s.name == jobsExpiring, s.count > 0, s.beside != nil, s.calls > 0:
		return s.name
	}
	return "shared"
}

// byCluster splits shapes wherever new nodes must start.
func byCluster(shapes []shape) (groups [][]shape) {
	for i, s := range shapes {
		if i == 0 || s.cluster() != shapes[i-1].cluster() {
			groups = append(groups, nil)
		}
		last := len(groups) - 1
		groups[last] = append(groups[last], s)
	}
	return groups
}

// runningFor is like running, with the distance between the nodes that a shape needs.
func runningFor(ctx context.Context, c contender, s shape, dir string, do func() error) error {
	if s.apart {
		d := c.system.(delayable)
		d.setRoundTrip(zoneRoundTrip)
		defer d.setRoundTrip(0)
	}
	return running(ctx, c, dir, do)
}
