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
	ours        bool // FastQueue
	system      system
	base        *base // nil unless it has another Go client than this program
}

// contenders builds or finds the selected systems.
func contenders(ctx context.Context, o *options, work string) ([]contender, error) {
	ports := newPorts()
	var found []contender
	for _, name := range o.systems {
		c, err := newContender(ctx, o, work, name, ports)
		if err != nil {
			return nil, err
		}
		found = append(found, c)
		if c.ours && o.hasBase() {
			b, err := newBase(ctx, o, c, work)
			if err != nil {
				return nil, fmt.Errorf("base: %w", err)
			}
			found = append(found, b)
		}
	}
	return found, nil
}

func newContender(ctx context.Context, o *options, work, name string, ports *ports) (c contender, err error) {
	c.name = name
	switch name {
	case fastQueueWAL, fastQueueBolt:
		f := &fastQueue{ports: ports, size: nodes, logStore: strings.TrimPrefix(name, "fastqueue-")}
		c.title, c.ours, c.system = "FastQueue", true, f
		if name == fastQueueBolt {
			c.title = "FastQueue (bolt)"
		}
		c.release, err = f.prepare(ctx, o, o.tree, o.program, work)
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
