// Package admin has the commands auth, cluster and audit.
package admin
