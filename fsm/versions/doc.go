// Package versions computes the versions of queues, schedules, users, API keys, quotas and trusted issuers.
//
// A change that depends on a read carries the version of what was read, and the state machine rejects the change if the object has
// another version by then. So no request undoes a change that it has not seen.
//
// A version is a hash of what an update can change, and is not stored. Jobs, logins and other use of an object do not change it.
// The state machine decides by these hashes, so hashing anything else needs a new level. Jobs have their own versions
// (fsm/internal/jobstate/rules.go).
package versions
