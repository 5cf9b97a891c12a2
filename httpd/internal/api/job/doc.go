// Package job has the handlers for jobs, which the API calls messages.
//
// The files message_*.go have the Actions of POST /v1/queue/{name}. Their JSON is in package wire,
// because streams use it, too. task.go changes many jobs in the background, set.go has sets of
// jobs, search.go finds jobs in all queues, and erasure.go deletes all that a group has.
package job
