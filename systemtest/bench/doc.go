// Package bench has the benchmarks of App, results, steps, long jobs, searches, customer schedules, limiters, idle workers, standbys and teams.
package bench
