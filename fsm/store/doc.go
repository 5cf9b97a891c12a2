// Package store keeps the replicated state on disk. It stores ordered keys in Pebble and serves as the snapshot
// store of Raft. It does not know what a value means.
//
// # Writes
//
// The Raft log is the write-ahead log, so Pebble's own is off. A batch is committed in memory and reaches the disk with
// the next flush. Each batch also stores its Position in the log. After a crash, the store therefore holds an exact prefix
// of the log, and Raft applies the rest again.
//
// New writes stay in a write buffer before Pebble gets them. A message that is sent, received and deleted soon never
// reaches Pebble. Readers, snapshots and checkpoints first move the buffer to Pebble, where successive records of a queue share runs (run.go).
// A run has up to 64 records, and no other package knows about runs. A full buffer moves in a goroutine of
// its own (write_buffer.go). A batch reads neighbouring records with one scan (read_ahead.go).
//
// Deleted records stay on disk until Pebble merges their files. [Store.Reclaim] starts that if few writes arrive.
// reclaim_top.go has its part for the files that wait for their first compaction.
//
// # Snapshots
//
// The current state is the only snapshot. Persist flushes it, and Raft can then compact its log. To send it to another
// member, the store makes a checkpoint of hard links and streams its files. The receiver checks the stream and writes it
// to a new directory, and [Store.Restore] replaces the old state with one rename.
//
//	<dir>/LOCK          locked while the store is open
//	<dir>/g-00000001/   a generation, which is one Pebble directory. The highest number is the current state
//	<dir>/tmp-.../      a snapshot that is being received or sent. Removed at the start
//
// Restore does not wait for readers. They hold references to the old generation, and the last one removes it.
//
// A backup is a snapshot without the cluster's secret keys (backup.go). Package storepb has the
// protobuf messages of snapshots.
//
// # Errors
//
// Every error of the disk or of Pebble goes to Options.Fatal, which ends the process, so Batch and Reader return no
// errors. A damaged snapshot from another member is rejected and changes nothing.
package store
