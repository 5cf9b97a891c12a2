// Package job has the commands for jobs: send, signal, stop, wait, peek, return, delete,
// schedule, set and task.
package job
