// Package httpd serves FastQueue's HTTP API.
//
//	routes.go -> request.go: limits, credential, body -> handler -> respond.go
//	                                                       |
//	                                           auth.Caller, Node (package cluster)
//
// Start with routes.go, which has all routes and Actions. Their handlers are in the packages below internal/api,
// and return a value or an error. respond.go turns both into a status and JSON. openapi.yaml documents the API, and the tests
// compare it with every response.
//
// The package checks only the format of requests. Whether a user, a queue or a message exists, and what a caller may do, is
// decided by the state machine. So a node whose state is old never rejects what another node has just accepted.
//
// No handler knows which node leads. A node must survive clients that send or read slowly, or too
// much, so limits.go limits connections and memory.
//
// Each package in the folder internal may import only those that follow it in this list:
//
//	api        the handlers, in a package for each group of resources, and the request that they get
//	stream     the WebSocket protocol; stream.go connects it to Server
//	sample     chooses the jobs that "check" replays, for all libraries
//	wire       the JSON of messages, and the limits of bodies
//	decode     parses JSON and checks names
//	metrics    the counters that metrics_page.go serves
//	traffic    what each caller has asked for
//	apierror   the status and text of each error
//	quota      shares memory and long polls between users
//	cert       the TLS certificate
//
// Package sqs translates the API of Amazon SQS, and package console has the web pages. check.go
// checks requests without a node.
//
// Handlers run on the goroutines of their connections (package port). They share only what Server gives them.
package httpd
