// Package soak checks that nodes and workers stay level under a long, steady load. It needs the
// build tag "system", Linux and the flag -duration. "scripts/check.sh soak" runs it, and
// docs/reliability.md explains the method.
package soak
