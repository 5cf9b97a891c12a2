// Package retry times repeated attempts: the pauses between them, and attempts that overlap.
package retry
