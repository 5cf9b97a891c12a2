// Package job has the commands for jobs: send, wait, peek, return, delete, schedule, set and task.
package job
