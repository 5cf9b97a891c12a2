// Package manifest makes a cluster match YAML files, and writes such files. It is an ordinary client of the API.
//
// Read checks the files by themselves. File.Plan compares them with the cluster and checks everything that depends on it.
// Only Plan.Apply changes something. No state is kept between runs, so another run finishes one that has failed.
// Each update carries the version that the plan has read, and the command plans again if the cluster rejects that version.
// Before the first change, all entries are checked with the rules of the API (httpd/check.go).
//
// Queues and schedules are planned by httpd/plan, as for the libraries (declared.go).
//
// Each section of a file is a kind, with a Go file of its own and a line in kinds. Its fields are the source for reading,
// comparing, Export and Schema.
//
// Errors name a file and a line. They quote no values but names, because users paste secrets in the wrong places.
package manifest
