// Package check tests scripts/check.sh in a repository that has only the scripts.
package check
