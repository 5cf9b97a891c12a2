// Package backup writes the backups of a node. A Writer makes one at a time, from the node's own
// copy of the state: for a download (writer.go), or for each planned time of a Schedule, after
// which it deletes old ones (schedule.go).
//
// A Writer reaches the node only through the functions in its fields. Package archive encrypts and
// stores backups, and package store has their format. Package cluster restores them, because a
// restore creates the data directory of a new node.
package backup
