// Package queuestate has the rules that follow from the record of a queue alone. The writer, the
// queries and the checks share them, so a query explains a job by the rule that a receive applies.
// It never writes to the store.
//
// Queue is a queue's record with these rules (queue.go). The working copy of a queue in package fsm
// embeds it, and a reader makes one from the stored record.
//
//   - Deliveries: order.go, rate.go, limiter.go, and limiter_line.go for the turns of a limiter's members.
//   - Capacity: room.go and quota.go.
//   - Other records that name a queue: label.go, customer_schedule.go, task_set.go, and need.go for
//     what keeps a queue in use.
//   - timer.go has the timers of a queue, and the longest delays that the checks allow.
//
// Only Raft's FSM goroutine changes Quotas and Needs. Views read the atomic fields of a Quota, and
// Needs has a mutex.
package queuestate
