// Package harness gives the system tests the built program, clusters, shells, HAProxy and
// PostgreSQL. Its functions end the test if they fail, and the end of a test stops its processes.
//
// Cluster, Node, Process and Load embed the types of systemtest/torture. Where those have a method that
// returns an error, such as Kill, the one that ends the test instead is called MustKill.
//
// A package that uses the harness is a direct subfolder of systemtest, and its TestMain calls Main.
package harness
