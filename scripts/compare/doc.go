// Compare measures FastQueue, NATS JetStream and RabbitMQ quorum queues on the same machine, as ordinary programs use them.
//
// In each round, every system starts three new nodes, runs all load shapes and stops. The order of the systems changes from
// round to round. Only one system runs at a time, because even an idle cluster uses CPU time.
//
// Each system is loaded with its own Go client library: FastQueue's package client, nats.go and amqp091-go. A caller sends one
// message and waits for its confirmation before it sends the next one. A job is a message that a caller sends and that the
// worker function of the library receives and acknowledges. The work itself takes no time.
//
// All systems use one queue with three replicas on disk and messages of 256 bytes, unless the title of a load says otherwise.
// They confirm a send after a majority has it. The clients are spread over all nodes. A single client uses a node that
// does not lead the queue.
//
// Some shapes have a pace instead: they send at planned times, and measure until the worker function starts (pace.go). Only FastQueue
// is also measured with a long queue (waiting.go), and with five nodes or a delay between the nodes (sizing.go).
//
// Some shapes need nodes of their own (cluster.go): those with 2 ms between the nodes, the one for memory, the long one whose keys
// expire (expiring.go), and those that send through the libraries of other languages (producer.go).
//
// The shapes app, once and workers also have their own nodes. They measure a number of jobs (counted.go) in the queues of an App (app.go).
//
// A run saves its results in a file after each step (record.go).
//
// Some differences remain:
//   - NATS syncs only every two minutes by default, so a power loss can lose confirmed messages. "With fsync" means
//     "sync_interval: always".
//   - NATS and RabbitMQ send messages to workers in advance, and do not confirm acknowledgements.
//
// The program needs Linux, Go and, to install RabbitMQ, micromamba. It has its own module, so that FastQueue does not depend
// on the clients of other systems.
package main
