// Package logstore stores the Raft log and Raft's term and vote on disk.
//
// It has two backends behind one interface: bolt (raft-boltdb, a B+tree in a file) and wal (raft-wal, segment files). A
// directory belongs to the backend that created it, and to one process at a time.
//
// The package adds what the backends do not guarantee:
//
//   - A call that hangs or fails ends the process (Options.Fatal). Raft's main loop is inside the call, while the node
//     would still send heartbeats.
//   - The log has no gaps. After a snapshot was installed, older entries are deleted first. See [Reconcile].
//   - Deletions at the beginning of the log run in chunks, so that appends do not wait for long.
//   - Entries, the term and the vote have checksums. Damage is an error (ErrDamaged), except an incomplete last write.
//   - A log that has lost synced writes does not open for a node (marker.go, short_end.go).
//   - Files without checksums, such as bolt's pages and raft-wal's list of segments, are checked at start.
//   - The newest entries are read from memory.
//   - Entries that follow an installed snapshot and agree with it stay in the log.
package logstore
