// Package cert reads the TLS certificate of the API, and reloads it when its files change.
package cert
