// Package netns runs each node in its own network namespace and forwards the packets between them.
//
//	namespace 1        namespace 2        namespace 3
//	10.99.0.1          10.99.0.2          10.99.0.3
//	tun0               tun0               tun0
//	  |                  |                  |
//	  +-------- this process: Network ------+
//
// Each pair of nodes has a Rule for each direction, which can drop, delay, reorder or duplicate packets. The Network counts
// every affected packet.
//
// A NameServer gives the namespaces host names, and can fall silent. Its programs start through unshare and mount of util-linux.
//
// Otherwise the package uses only system calls. It needs CAP_SYS_ADMIN and CAP_NET_ADMIN, which root has. It leaves nothing
// behind: the kernel removes the namespaces when this process and the nodes have exited.
//
// Programs outside a namespace cannot connect to it. Namespace.Dial opens connections from inside, and package proxy forwards
// clients through them.
package netns
