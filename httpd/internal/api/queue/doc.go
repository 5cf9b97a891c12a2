// Package queue has the handlers for queues, which include topics and limiters.
//
// queue.go creates, shows, changes and deletes them. queue_setting.go reads and shows their
// settings, and queue_loss.go refuses changes that would delete jobs by accident. group.go,
// worker.go and history.go list what belongs to a queue, and prefix_quota.go limits what queues
// store. deployment.go makes queues and schedules match the declarations of a program, by calling
// the handlers of their routes.
package queue
