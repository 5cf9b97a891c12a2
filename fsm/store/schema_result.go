package store

import "encoding/binary"

// The keys of the tables 'h', 'i' and 'o' in schema.go.

// ScopeKey returns the key of a scope of stored results.
func ScopeKey(scope uint64) []byte { return binary.BigEndian.AppendUint64([]byte{tableScope}, scope) }

// Scopes returns the bounds for a scan over all scopes.
func Scopes() (lower, upper []byte) { return table(tableScope) }

// ResultKey returns the key of a record of stored results.
func ResultKey(scope, place uint64) []byte { return pair(tableResult, scope, place) }

// Results returns the bounds for a scan over the stored results of a scope, from oldest to newest.
func Results(scope uint64) (lower, upper []byte) { return owned(tableResult, scope) }

// ResultOfKey returns the key under which the position of a named result is stored.
func ResultOfKey(scope uint64, name []byte) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{tableResultOf}, scope), name...)
}

// ResultsOf returns the bounds for a scan over the named results of a scope.
func ResultsOf(scope uint64) (lower, upper []byte) { return owned(tableResultOf, scope) }
