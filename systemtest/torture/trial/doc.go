// Package trial runs one round of the torture test. It starts a cluster, runs clients, injects faults, empties all queues and
// checks the guarantees. The Result lists the violations and tells whether enough happened to prove anything.
package trial
