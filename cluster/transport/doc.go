// Package transport is the cluster port: the one TCP port that the members of a cluster use among themselves.
//
// Every connection uses TLS 1.3 and starts with a preamble. It names the sender, the intended receiver, the cluster and
// the service. Raft checks none of this, so a node with a new identity on an old address could otherwise be overwritten
// by its former leader. The port has four services:
//
//	raft   byte streams of Raft's own network transport (Port.RaftLayer)
//	append AppendEntries of Raft, each in one frame (Port.AppendLayer, FrameConn)
//	rpc    requests between members, many of them in one frame (Port.Call, Handler)
//	join   one request of a new node and its response (Port.Join)
//
// Each node has a key, and its ID contains the hash of that key (NodeID). Both sides of a connection prove their IDs with
// self-signed certificates, and Options.Authorize decides who may use the services for members. Everyone who can reach the
// port can use join, so it has small limits. Both sides first prove that they know the join token.
//
// The package knows members by ID. It asks for the address of a member for each connection (Options.Addresses), so
// addresses may change. If DNS fails, it dials the IP address at which the member last answered (remembered.go).
//
// A Port owns its listener, all connections and all goroutines. Close ends them and waits. A link sends the calls to one
// member and protects them with one mutex. The package decides nothing about members, leaders or retries.
package transport
