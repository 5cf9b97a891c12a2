// Package cluster has the handlers with which operators run a cluster: its members and its leader
// (cluster.go), join tokens (join_token.go), backups (backup.go), the traffic of each caller
// (caller_usage.go) and health checks (health.go). advance.go moves the clock of a node for tests.
package cluster
