// Package httpd serves FastQueue's HTTP API.
//
//	routes.go -> request.go: limits, credential, body -> handler -> respond.go
//	                                                       |
//	                                           auth.Caller, Node (package cluster)
//
// Start with routes.go, which has all routes and Actions. Their handlers are in a file for each resource, such as queue.go,
// and return a value or an error. respond.go turns both into a status and JSON. openapi.yaml documents the API, and the tests
// compare it with every response.
//
// The package checks only the format of requests. Whether a user, a queue or a message exists, and what a caller may do, is
// decided by the state machine. So a node whose state is old never rejects what another node has just accepted.
//
// A node must survive clients that send or read slowly, or too much. quota.go shares memory and long polls between users,
// body.go limits requests, and response_budget.go limits responses.
//
// Handlers run on the goroutines of their connections (package port). They share only the fields of Server.
package httpd
