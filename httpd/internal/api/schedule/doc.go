// Package schedule has the handlers for schedules (schedule.go), and for the many small ones that
// a queue can have for its customers (customer_schedule.go).
//
// The state machine cannot read a cron expression, so a handler computes the next planned time.
package schedule
