// Package admin manages a FastQueue cluster: who may use it, its quotas, its members and its backups.
// Package client sends and runs jobs, and manages queues and schedules.
//
//	c, err := client.New(client.Config{URLs: urls, Username: "admin", Password: password})
//	key, err := admin.New(c).CreateAPIKey(ctx, "shop", []string{"send orders"}, 0)
//
// A Client sends its requests through a client.Client, so it has the same nodes, credentials and
// retries, and a failed request returns a *client.Error. Most methods need the right admin.
//
//   - Access: Register and Users, CreateAPIKey, SetIssuer, and Caller for the client's own rights.
//   - Usage: Quotas, Workers and WorkerProcesses, Callers, and Audit.
//   - The cluster: Cluster, RemoveMember, TransferLeadership, CreateJoinToken, and Backup.
package admin
