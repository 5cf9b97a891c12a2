// Command fastqueue runs the nodes of a replicated job queue, and talks to them.
//
// It joins the commands of these packages. scripts/imports.sh says which may import another.
//
//   - Servers: node, and dev for local clusters.
//   - Queues and jobs: queue, job, schedule, find, task, worker, and relay for a PostgreSQL outbox.
//   - Operations: admin, manifest for apply and export, and bench for generating load.
//   - Shared by all: cli.
package main
