package main

import (
	"context"
	"fmt"
	"strings"
)

// Names for --systems.
const (
	fastQueueWAL  = "fastqueue-wal"
	fastQueueBolt = "fastqueue-bolt"
	natsAlways    = "nats-always"
	natsDefault   = "nats"
	rabbitQuorum  = "rabbitmq"
	baseSuffix    = "-base" // another commit of FastQueue
)

// contender is a system with its names.
type contender struct {
	name, title string
	release     string
	ours        bool   // FastQueue
	system      system // nil for the base
	base        *base  // nil for others
}

// contenders builds or finds the selected systems.
func contenders(ctx context.Context, o *options, work string) ([]contender, error) {
	ports := newPorts()
	var found []contender
	for _, name := range o.systems {
		c, err := newContender(ctx, o.tree, work, name, ports)
		if err != nil {
			return nil, err
		}
		found = append(found, c)
		if c.ours && o.base != "" {
			b := contender{name: name + baseSuffix, title: c.title + ", base"}
			if b.base, b.release, err = buildBase(ctx, o.tree, o.base, work); err != nil {
				return nil, fmt.Errorf("--base %s: %w", o.base, err)
			}
			found = append(found, b)
		}
	}
	return found, nil
}

func newContender(ctx context.Context, tree, work, name string, ports *ports) (c contender, err error) {
	c.name = name
	switch name {
	case fastQueueWAL, fastQueueBolt:
		f := &fastQueue{ports: ports, size: nodes, logStore: strings.TrimPrefix(name, "fastqueue-")}
		c.title, c.ours, c.system = "FastQueue", true, f
		if name == fastQueueBolt {
			c.title = "FastQueue (bolt)"
		}
		f.program, c.release, err = buildFastQueue(ctx, tree, work)
	case natsAlways, natsDefault:
		n := &natsCluster{ports: ports, syncAlways: name == natsAlways}
		c.title, c.system = "NATS without fsync", n
		if n.syncAlways {
			c.title = "NATS with fsync"
		}
		n.program, c.release, err = buildNATS(ctx, work)
	case rabbitQuorum:
		r := &rabbitMQ{ports: ports}
		c.title, c.system = "RabbitMQ", r
		r.prefix, c.release, err = installRabbitMQ(ctx)
	}
	return c, err
}
