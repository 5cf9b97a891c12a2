// Package stream serves the WebSocket protocol of sdk/stream.md. Most of its tests need a whole
// server, so they are in package httpd.
//
//	hub.go            Hub, its Options and the handshake; start here
//	stream.go         one connection, from its greeting to its close
//	frame.go          reads a frame and starts its operations
//	quick.go          a faster decoder for the usual frames
//	write.go          validates each write as its request would be, and proposes it
//	subscription.go   keeps a long poll while a worker has credit, and pushes the jobs
//	poll.go           one long poll, and the credit that it reserves
//	pause.go          keeps older jobs from following the result of a pause
//	poll_overlap.go   gives a busy subscription a second poll if the nodes are distant
//	heartbeat.go      tells a worker which jobs it has lost or should interrupt
//	held.go           counts the jobs of a worker, and lists it while it drains
//	peek.go           reads a message or waits for it
//	patient.go        delays deletes that nobody waits for, so that they share a log entry
//	result.go         encodes results and jobs
//	outlet.go         writes several frames with one system call
//	worker.go         lists the connected workers
package stream
