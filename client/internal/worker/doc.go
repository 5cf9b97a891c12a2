// Package worker decides when the jobs of a queue run (sdk/worker-contract.md).
//
// A Worker has the slots, asks for jobs, and watches their leases and time limits. It also forms
// batches, shares slots with other queues, and lets a suspected poison job run alone. It knows
// nothing of a job's content: a Runner calls the handler, and tells the cluster the outcome.
package worker
