// Package bench has the benchmarks of App, results, steps, limiters, idle workers, standbys and teams.
package bench
