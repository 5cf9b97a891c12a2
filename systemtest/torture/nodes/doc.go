// Package nodes runs clusters of real FastQueue processes on this machine.
//
// A Node has a data directory, addresses and a command. Each start creates a new Process, and the output of all of them goes
// to one file. To run a node in a network namespace, behind a proxy or on another file system, change its fields before Start.
package nodes
