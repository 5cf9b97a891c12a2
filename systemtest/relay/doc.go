// Package relay tests "fastqueue relay" with a real PostgreSQL.
package relay
