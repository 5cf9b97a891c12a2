// Package bench has the benchmarks of results, steps, idle workers and standbys.
package bench
