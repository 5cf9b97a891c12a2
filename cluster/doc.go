// Package cluster makes this process a member of a replicated cluster. It applies commands to the state machine of
// package fsm on all members, and responds to queries.
//
// Package httpd is the API above it and knows nothing about leaders. Package replica below it runs the Raft log.
//
// # The path of a request
//
// Node.Propose, Receive and Read (propose.go) send a request to the leader, which may be this node. Node.Handle
// (handle.go) handles it there. If the response is lost with its leader, the next leader gets the request again with the
// same number (session.go), so that it has no second effect.
//
// # Joining and leaving
//
//	new node                     member                        leader
//	  |  proof of the join token   |                              |
//	  |--------------------------->|                              |
//	  |  proof of the join token   |  admit                       |
//	  |                            |----------------------------->|  adds a non-voter, records it
//	  |  members                   |  members                     |
//	  |<---------------------------|<-----------------------------|
//	  |                                                           |
//	  |  <------------------ snapshot and log ------------------  |
//	  |                                                           |  within 250 entries: removes a former
//	  |                                                           |  incarnation, then makes it a voter
//
// A standby joins in the same way, but never becomes a voter (standby.go).
//
// A node ID consists of the node name and the hash of the public key in its data directory. Members accept only connections of
// members, whose keys they check (access.go). A node without its directory has forgotten its votes, so it returns with a new key
// and ID. Members ask each other for their status every second (peers.go),
// which also distributes their addresses.
//
// # Ownership
//
// The mutex of a Node protects its mutable fields. The replica is set once, when the node becomes a member.
package cluster
