// Package node has the commands serve, join, backup and restore. No other package starts a server.
//
// A Daemon builds the cluster node and its HTTP API, connects them, and closes them in reverse order.
package node
