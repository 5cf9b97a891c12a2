// Package migration tests scripts/migrate with real nodes of commit 5412592 and the commands of docs/upgrading.md. The tests
// need the build tag system.
package migration
