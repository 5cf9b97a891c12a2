// Package worker has the command receive. It prints messages, runs a program for each (--exec), or posts
// each to a web application (--post). The Go client holds the leases.
package worker
