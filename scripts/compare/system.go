package main

import "context"

// nodes is the number of nodes of each system. Only --sizing also starts larger clusters.
const nodes = 3

// ten is the number of messages in a batch.
const ten = 10

// system is a cluster of three nodes on this machine.
type system interface {
	// start starts three new nodes with their files in dir, and waits until they are ready.
	start(ctx context.Context, dir string) error
	// stop kills the nodes.
	stop()
	// processes returns the processes of the nodes.
	processes() []*process
	// newQueue replaces the queues by the empty ones of a shape, each with three replicas. It returns
	// the node that leads the first one.
	newQueue(ctx context.Context, s shape) (leader int, err error)
	// connect opens a connection to a node with the system's own client library. number is its
	// position among the clients of the shape, from 0.
	connect(ctx context.Context, node int, s shape, number int) (connection, error)
}

// connection is a client of a system. Many goroutines can use it at the same time.
type connection interface {
	// send sends a message and waits for the confirmation that a majority of the nodes has it.
	send(ctx context.Context) error
	// sendTen sends ten messages together and waits for all confirmations.
	sendTen(ctx context.Context) error
	// sendBody is like send, with the given body.
	sendBody(ctx context.Context, body []byte) error
	// work receives messages, up to n at a time, and acknowledges them. It calls started when it gets
	// a message, and finished for each message and each error. It returns when ctx ends.
	work(ctx context.Context, n int, started func(stamp), finished func(error)) error
	close()
}
