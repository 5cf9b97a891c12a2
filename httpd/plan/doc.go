// Package plan compares declared queues and schedules with those of a cluster, and returns the requests that make them match.
//
// It is the only planner. A node runs it for the libraries (httpd/internal/api/queue), and "fastqueue apply" runs it for files, so
// that apply also works with a node of the previous release. Make reads and changes nothing.
//
// The cluster keeps no declarations. What a later plan must know is in a record of each queue (record.go). Steps are ordered so
// that a new plan finishes an interrupted one. Each update carries the version that the plan has read (version.go), and the caller
// plans again if the cluster rejects that version.
package plan
