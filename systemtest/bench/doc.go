// Package bench has the benchmarks of App, results, steps, idle workers, standbys and teams.
package bench
