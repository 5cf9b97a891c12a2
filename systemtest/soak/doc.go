// Package soak checks that nodes and workers stay level under a long, steady load. It needs the
// build tag "system", Linux and the flag -duration. "scripts/check.sh soak" runs it.
//
// Three nodes and App workers in Python (threads and asyncio), TypeScript and Go get 100 jobs a
// second under a quota, each with a new group: once and debounced keys, workflows, retries and
// batches. Every job must end, cron must fire each minute, and no once key may run twice.
//
// The test takes a sample every ten seconds, and compares the median of minutes 35 to 45 with that
// of minutes 15 to 25. The values may rise by this much:
//
//   - anonymous memory of nodes and workers: 10 % plus 4 MiB
//   - their open files, and the goroutines of nodes: 10 % plus 10
//   - their threads: 4
//   - the state on disk: 20 % plus 2 MiB or 10 files
//   - the Raft log: 20 % plus 1 MiB or one file
//   - the used bytes of the quota: 5 %
//   - the p99 from the send of a once job to its result: 50 % plus 20 ms
//
// Retentions, log files and heaps are smaller than by default, so that everything with a bound
// reaches it in the first 15 minutes. So the test shows trends, but not how much memory or disk a
// cluster needs. Run it on an idle machine, because other work raises the p99.
package soak
