// Package scale has benchmarks that run real nodes with very many queues, workers, sets or messages, each node in
// a cgroup that limits its memory. They need the build tag "system", Linux, root and a limit of 20,000 open files.
// Each of these commands takes 10 to 15 minutes:
//
//	scripts/go.sh test -tags system -run xxx -bench 'Queues$|Workers|Sets|Limit' -benchtime 1x -timeout 0 ./systemtest/scale
//	scripts/go.sh test -tags system -run xxx -bench Messages -benchtime 1x -timeout 0 ./systemtest/scale -messages 100000000 -nodes 1
//
// A benchmark fails if a node exits or if anything is missing. It prints the cost of each step, and never fails because of it.
// The first three below run with a tenth of the size and with all of it.
//
//   - Queues: create them, send to each, restart, list, scrape, export, receive from each, delete them, and create one too many.
//   - WorkersOfOneQueue, WorkersOfOwnQueues: connect Go workers, run jobs, kill the leader, run jobs, restart.
//   - Sets: create them, send ten members to each, seal them, restart, list, run the members, receive the message of each set.
//   - Messages: fill one queue a tenth at a time, send one too many, restart, read samples, run jobs, purge.
//   - SetLimit, StreamLimit: the errors for one set and one stream too many, on one node.
//
// -nodes sets the size of the cluster (3), -memory the MiB of a node (1,024), and -disk the GB that the messages may take (20).
// With cgroup v2, -cgroup must name a directory whose children have the memory controller, such as /sys/fs/cgroup.
package scale
