// Package metrics counts messages, errors and credential checks (metrics.go), and the requests of
// each route (route.go) and caller.
package metrics
