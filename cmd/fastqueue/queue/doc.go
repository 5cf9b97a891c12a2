// Package queue has the command queue, and the flags for the settings of a queue.
package queue
