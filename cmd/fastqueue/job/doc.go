// Package job has the commands for jobs: send, signal, stop, wait, peek, return, rerun,
// delete and set.
package job
