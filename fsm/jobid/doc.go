// Package jobid turns the number of a job into the texts by which clients name it, and back.
//
// An ID names a job in every state and queue (id.go). A receipt names one delivery, and is signed
// (receipt.go). Jobs that a migration has renumbered keep their IDs (migrated.go).
package jobid
