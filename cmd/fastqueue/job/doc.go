// Package job has the commands for jobs: send, signal, wait, peek, find, return, delete,
// schedule, set and task.
package job
