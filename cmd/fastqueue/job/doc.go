// Package job has the commands for jobs: send, signal, stop, wait, peek, return, delete,
// set and task.
package job
