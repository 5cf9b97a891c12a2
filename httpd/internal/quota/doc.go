// Package quota shares the memory and the long polls of a node between users (quota.go).
// response_budget.go estimates the size of responses and reserves memory for them.
package quota
