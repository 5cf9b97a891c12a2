// Package faultfs is a FUSE file system that injects disk faults. It needs Linux and root, and stores its files in a normal
// directory. A complete FastQueue process can run on it, including its memory maps, hard links and file locks.
//
// # Faults
//
// Disk.Inject makes reads, writes, syncs or directory changes fail, take longer, or hang until the
// fault is lifted. A process that is killed during a hanging call exits only after the call
// returns, as on a real disk. FUSE blocks writes to a file while it is synced, so a slow sync also
// delays them. Disk.SetFree limits the free disk space.
//
// # Power loss
//
// To simulate a power loss, call Disk.PowerOff, kill the process and call Disk.Crash, which reverts all changes that were not
// synced:
//
//   - fsync and fdatasync of a file save its content.
//   - fsync of a directory saves the names in it. Without it, a crash reverts created, renamed and deleted files. A rename
//     between two directories is saved by a sync of either one.
//   - With Options.Journal, every sync saves all names, as the journal of ext4 does. The default follows POSIX.
//   - sync and syncfs do not reach a FUSE file system, so they save nothing.
//   - Owner, mode and times are never reverted.
//
// Crash can also keep a random part of the changes, because the kernel may write pages and sectors in any order.
package faultfs
