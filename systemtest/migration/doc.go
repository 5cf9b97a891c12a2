// Package migration tests scripts/migrate with real nodes of version 0.1 and the commands of docs/upgrading.md. The tests
// need the build tag system.
package migration
