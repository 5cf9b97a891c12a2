// Package machines follows docs/production.md on three machines, each with a host name and a
// network of its own.
//
//	n1 10.77.1.2      n2 10.77.2.2      n3 10.77.3.2
//	      |                 |                 |
//	      +------------- router --------------+
//	     name servers 10.77.0.1 and 10.77.0.2
//
// The router is a sandbox, and the clients run there. The machines ask the name servers, whereas
// the clients have the names in /etc/hosts. A fault makes packets vanish, so nobody gets an error.
//
// network_test.go has the networks and their faults, and cluster_test.go the nodes. To measure a
// failover and a first send, run this as root:
//
//	scripts/go.sh test -tags system -run '^$' -bench . -benchtime 5x ./systemtest/machines
package machines
