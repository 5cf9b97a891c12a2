// Package decode parses JSON and explains mistakes to clients (decode.go). value.go has numbers and
// free texts, spelling.go compares the names of fields, and validate.go has the rules for names.
package decode
