// Package apierror has the HTTP status, the text and the JSON of each error code (error.go), and fills in their details (explain.go).
package apierror
