// Package memory divides the memory limit of a node among its buffers, queues and caches.
//
// Each budget is declared where it is used, with the size that it has in a node without a limit. A
// budget decides when a node rejects a request or writes to disk, and never what a command does. So
// the members of a cluster can have different limits.
package memory

import "fmt"

// Limit is the number of bytes that a process may use. The zero value means that there is no limit.
type Limit int64

const (
	// Ample is the limit from which every budget has its full size.
	Ample Limit = 2 << 30
	// Least is the lowest limit at which a node survives a flood of large requests.
	Least Limit = 256 << 20
	// fixed is what a busy node needs besides its budgets, such as the buffers of compactions.
	fixed Limit = 48 << 20
)

// Share returns the size of a budget whose full size is given, in any unit. At 548 MiB, a node
// has a quarter of the 2,000 MiB that Ample leaves for budgets, so a budget of 64 MiB has 16 MiB.
func (l Limit) Share(full int) int {
	if l == 0 || l >= Ample {
		return full
	}
	return int(int64(full) * int64(max(l, Least)-fixed) / int64(Ample-fixed))
}

// Runtime returns the part of the limit that Go's runtime may use. The kernel also counts the
// program's code, the buffers of sockets, and the pages of files that wait for the disk.
func (l Limit) Runtime() int64 { return int64(l) / 5 * 4 }

// String returns the limit in whole MiB, or "none".
func (l Limit) String() string {
	if l == 0 {
		return "none"
	}
	return fmt.Sprintf("%d MiB", l>>20)
}
