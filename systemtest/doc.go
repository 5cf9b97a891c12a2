// Package systemtest tests the built program from the outside, with real processes, ports and disks.
//
// Tests without a build tag are part of "go test ./...". Those in cli and cluster start many processes, and have the constraint
// "long || system": the step "long" runs them, and system tests share their helpers.
//
// Tests that take minutes, or that need root or other programs, have the build tag "system" and a name that begins with
// TestSystem. scripts/check.sh runs those that begin with TestSystemQuick, and "scripts/check.sh all" runs all of them.
//
// The tests are in subpackages, which share the package harness. A test calls t.Parallel and waits
// for conditions, or has a comment that begins with "Runs alone, because".
//
//   - Parts of the product: cli, cluster, containers, deploy, machines for separate networks, relay, manual for
//     the guides, and site for their HTML.
//   - Clients: contract (workers), producers, libraries (as installed) and sdk (the AWS SDKs).
//   - Earlier releases: compatibility and migration.
//   - Measurements: bench, soak for slow growth, and scale for very large clusters.
//   - Support: asroot, fixture, kubernetes, release, sandbox and traffic.
package systemtest
