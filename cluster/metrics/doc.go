// Package metrics has the Prometheus metrics of a node, its queues and its quotas. docs/metrics.md
// describes them all.
//
//   - Counters are updated by the node while it works (counters.go).
//   - NodeCollector reads Raft, the members and the disk at each scrape (node.go).
//   - QueueCollector reads the node's copy of the state at each scrape (queues.go, quotas.go).
//     queue_counters.go keeps the sums of counters from falling.
//
// The collectors reach the node only through the functions in their fields, and ask no other node.
// Package replica has the metrics of the Raft log, and package httpd those of requests.
package metrics
